package troupe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sort"
	"strings"

	"troupe.example/troupe/api"
)

// Up to this size, reading a run's tasks is cheaper than describe_job, which reads the job's runs.
const smallRunTasks = 8

// RunState is the state of a run.
type RunState = api.TasksRunFactsState

// The states of a run. Run.Wait never returns RunActive.
const (
	RunActive    = api.TasksRunFactsStateActive
	RunSucceeded = api.TasksRunFactsStateSucceeded
	RunFailed    = api.TasksRunFactsStateFailed
	RunCancelled = api.TasksRunFactsStateCancelled
)

// The errors of Run.Result, as targets for errors.Is.
var (
	ErrRunFailed    = &Error{Code: "run_failed"} // errors.As finds its *TaskFailure.
	ErrRunCancelled = &Error{Code: "run_cancelled"}
	// ErrNoResult means that the task was skipped or is fanned out, that the run has several final
	// tasks, or that it has moved to the history. For Run.JSON, the result may also be invalid.
	ErrNoResult = &Error{Code: "no_result"}
)

// TaskFailure is the cause of ErrRunFailed.
type TaskFailure struct {
	Task    string
	Message string // The error of the task's last attempt.
}

func (f *TaskFailure) Error() string { return f.Message }

// Run is the handle of a run. Goroutines may share it.
type Run struct {
	job   Job
	key   string
	name  string
	isNew bool
}

// Key returns the key from which Job.Run makes the handle again.
func (r *Run) Key() string { return r.key }

// Name returns the run's name for workers and for api.Tasks.
func (r *Run) Name() string { return r.name }

// IsNew reports whether the start that returned this handle has created the run. It is false if the
// key had a run already, whose options then still apply.
func (r *Run) IsNew() bool { return r.isNew }

// RunStatus is the result of Run.Status.
type RunStatus struct {
	State    RunState
	Waiting  string // Why an active run executes no task.
	Progress []byte // The last argument of Task.Progress in an executing task.

	_ struct{} // A literal must name its fields, so that a release can add some.
}

// Status reads the run's current state, and does not wait for its end.
func (r *Run) Status(ctx context.Context) (RunStatus, error) {
	found, err := r.describe(ctx)
	if err != nil {
		return RunStatus{}, err
	}
	return RunStatus{State: found.Summary.State, Waiting: found.Waiting, Progress: found.Progress}, nil
}

func (r *Run) String() string { return "run " + r.Name() + " of job " + r.job.Name }

// Wait waits for the run's end, also through outages. The end of ctx leaves the run going, and gives
// an error that matches ctx.Err(). ErrNoNode means that the run does not exist.
func (r *Run) Wait(ctx context.Context) (RunState, error) {
	ended, err := r.awaitEnd(ctx)
	if err != nil {
		return "", err
	}
	return ended.summary.State, nil
}

// Result waits as Wait does, and returns the result of task, or for "" of the only final task. It
// returns ErrRunFailed or ErrRunCancelled, unless the named task has succeeded. See also ErrNoResult
// and ErrIncompleteResult.
func (r *Run) Result(ctx context.Context, task string) ([]byte, error) {
	found, err := r.singleTask(ctx, task)
	if err != nil {
		return nil, err
	}
	return found.Result, nil
}

// JSON is like Result, but decodes the result into value, as json.Unmarshal does. It returns
// ErrNoResult if the result cannot be decoded.
func (r *Run) JSON(ctx context.Context, task string, value any) error {
	found, err := r.singleTask(ctx, task)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(found.Result, value); err != nil {
		return newError(ErrNoResult, "the result of task %s of %v is not JSON for a %T (%w); Result returns its bytes",
			found.name, r, value, err)
	}
	return nil
}

// Results is like Result, but returns one result for each item of a fanned-out task, in order. An item
// that was skipped or marked as succeeded has an empty result.
func (r *Run) Results(ctx context.Context, task string) ([][]byte, error) {
	found, err := r.finishedTask(ctx, task)
	if err != nil {
		return nil, err
	}
	if !found.FannedOut {
		return [][]byte{found.Result}, nil
	}
	results := make([][]byte, found.Items)
	for i := range results {
		item, err := r.item(ctx, fmt.Sprint(found.name, "~", i))
		if err != nil {
			return nil, err
		}
		results[i] = item.Result
	}
	return results, nil
}

// Cancel cancels the run, unless it has ended. Wait returns once its tasks have stopped.
func (r *Run) Cancel(ctx context.Context) error {
	_, err := r.job.tasks().Control(ctx, api.TasksControlParams{
		Action: api.TasksControlParamsActionCancelRun, Job: r.job.Name, Run: r.Name()})
	if errors.Is(err, ErrNoNode) { // The run is missing, or in the history.
		_, err = r.describe(ctx)
	}
	return err
}

// SetPriority gives a run that waits or executes another priority, from 0 to 9, highest first. A waiting
// run keeps its age. ErrNoNode means that the run has ended, or does not exist.
func (r *Run) SetPriority(ctx context.Context, priority int) error {
	if err := checkPriority(priority); err != nil {
		return err
	}
	_, err := r.job.tasks().Control(ctx, api.TasksControlParams{Action: api.TasksControlParamsActionSetPriority,
		Job: r.job.Name, Run: r.Name(), Priority: api.Ptr(int64(priority))})
	return err
}

// Delete deletes the run with its results, and stops its tasks. Its key can then start a run.
func (r *Run) Delete(ctx context.Context) error {
	_, err := r.job.tasks().Control(ctx, api.TasksControlParams{
		Action: api.TasksControlParamsActionDeleteRun, Job: r.job.Name, Run: r.Name()})
	return err
}

// describe returns a result that has a Summary, or an error.
func (r *Run) describe(ctx context.Context) (api.TasksDescribeRunResult, error) {
	found, err := r.job.tasks().DescribeRun(ctx, api.TasksDescribeRunParams{Job: r.job.Name, Run: r.Name()})
	if err == nil && found.Summary == nil { // The text says why the run was dropped.
		err = newError(ErrNoNode, "%s", strings.TrimSpace(found.Text))
	}
	if errors.Is(err, ErrNoNode) {
		hint := ""
		if strings.HasPrefix(r.key, "k-") {
			hint = "; if " + r.key + " is the run's name, pass its key without `k-`"
		}
		err = newError(ErrNoNode, "%v was deleted, has expired, was lost in a restore or was never started (%w)%s",
			r, err, hint)
	}
	return found, err
}

type namedTask struct {
	name string
	api.TasksDescribeTaskResult
}

func (r *Run) taskParams(name string) api.TasksDescribeTaskParams {
	return api.TasksDescribeTaskParams{Job: r.job.Name, Run: r.Name(), Task: name}
}

// task returns ErrIncompleteResult instead of a task whose result is cut or masked.
func (r *Run) task(ctx context.Context, name string) (namedTask, error) {
	found := namedTask{name: name}
	err := r.read(ctx, func() (err error) {
		found.TasksDescribeTaskResult, err = describeWithResult(ctx, r.job.tasks(), r.taskParams(name))
		return err
	})
	return found, err
}

func (r *Run) taskIgnoringResult(ctx context.Context, name string) (details api.TasksDescribeTaskResult, _ error) {
	err := r.read(ctx, func() (err error) {
		details, err = describeIgnoringResult(ctx, r.job.tasks(), r.taskParams(name))
		return err
	})
	return details, err
}

// item reads a task of a fan-out, which can fail after the fan-out was marked as succeeded or skipped.
func (r *Run) item(ctx context.Context, name string) (namedTask, error) {
	found, err := r.task(ctx, name)
	if err != nil || found.State == "succeeded" || found.State == "skipped" {
		return found, err
	}
	ended, err := r.awaitEnd(ctx)
	if err == nil {
		ended, err = r.withTasks(ctx, ended)
	}
	if err != nil {
		return found, err
	}
	return found, r.missingResult(ctx, ended, found)
}

func (r *Run) singleTask(ctx context.Context, name string) (namedTask, error) {
	found, err := r.finishedTask(ctx, name)
	if err == nil && found.FannedOut {
		err = newError(ErrNoResult, "task %s of %v is fanned out; call Results, or name an item such as %s~0",
			found.name, r, found.name)
	}
	return found, err
}

// finishedTask waits for the run's end, and returns the task or the reason why it has no result.
func (r *Run) finishedTask(ctx context.Context, name string) (namedTask, error) {
	found, err := r.selectTask(ctx, name)
	if errors.Is(err, ErrNoNode) { // The run may just have been archived or deleted.
		return r.selectTask(ctx, name)
	}
	return found, err
}

func (r *Run) selectTask(ctx context.Context, name string) (found namedTask, _ error) {
	ended, err := r.awaitEnd(ctx)
	if err != nil {
		return found, err
	}
	if final := ended.final; final != nil && final.State == "succeeded" && (name == "" || name == final.name) {
		found = *final
		found.Result = append([]byte{}, final.Result...) // Other waits may have the same reply.
		return found, requireWholeResult(r.taskParams(found.name), found.TasksDescribeTaskResult)
	}
	if state := ended.summary.State; state == RunFailed || state == RunSucceeded && name == "" {
		if ended, err = r.withTasks(ctx, ended); err != nil {
			return found, err
		}
	}
	succeeded := ended.summary.State == RunSucceeded
	switch {
	case !succeeded && (name == "" || ended.summary.Archived):
		return found, r.failure(ctx, ended, name)
	case ended.summary.Evicted:
		return found, newError(ErrNoResult, "%v has succeeded, but has moved to the history early, because the "+
			"scheduler was short of room; read results sooner, or raise the job's quota, max_mount_bytes or "+
			"tree.max_bytes", r)
	case ended.summary.Archived:
		return found, newError(ErrNoResult, "%v has succeeded, but has moved to the history, which keeps no "+
			"results; read them sooner, or raise the option keep_runs", r)
	case name == "":
		if name, err = r.finalTask(ctx, ended); err != nil {
			return found, err
		}
	}
	if found, err = r.task(ctx, name); err != nil || found.State == "succeeded" {
		return found, err
	}
	if found.State == "skipped" && found.Items > 0 {
		// One skipped item makes a fan-out skipped. If it never began, its rule has skipped all items.
		if first, err := r.taskIgnoringResult(ctx, name+"~0"); err != nil || first.Reason != "upstream_rule" {
			return found, err
		}
	}
	return found, r.missingResult(ctx, ended, found)
}

func (r *Run) missingResult(ctx context.Context, ended endedRun, task namedTask) error {
	if ended.summary.State != RunSucceeded {
		return r.failure(ctx, ended, task.name)
	}
	return newError(ErrNoResult, "task %s of %v is %s, so it has no result", task.name, r, task.State)
}

// failure explains a run that has not succeeded. Among its dead tasks, it prefers wanted.
func (r *Run) failure(ctx context.Context, ended endedRun, wanted string) error {
	if ended.summary.State == RunCancelled {
		return newError(ErrRunCancelled, "%v was cancelled", r)
	}
	var dead api.TasksTaskFacts
	for _, task := range ended.tasks {
		if task.State == "dead" && task.Reason != "upstream_rule" && (dead.Task == "" || task.Task == wanted) {
			dead = task
		}
	}
	if dead.Task == "" { // The list of a large run is incomplete.
		return newError(ErrRunFailed, "%v has failed; see `troupe tasks logs %s %s`", r, r.job.Name, r.Name())
	}
	details, err := r.taskIgnoringResult(ctx, dead.Task)
	if err != nil && len(dead.Attempts) > 0 { // The history has only the start of the message.
		details.Error = dead.Attempts[len(dead.Attempts)-1].Error
	}
	return newError(ErrRunFailed, "task %s of %v has failed: %w", dead.Task, r,
		&TaskFailure{dead.Task, orDefault(details.Error, failureReason(dead))})
}

// failureReason explains a dead task that has no error message.
func failureReason(dead api.TasksTaskFacts) string {
	if len(dead.Attempts) == 0 {
		return dead.Reason
	}
	last, verb := dead.Attempts[len(dead.Attempts)-1], "ended"
	if last.Reason == "attempts_exhausted" { // Only the loss of its worker ends an attempt in this way.
		return "the worker " + last.Worker + " was lost during the last attempt, and max_losses allows no more; " +
			"check whether the task crashes or blocks the worker's process"
	}
	if strings.HasSuffix(last.Reason, "_timeout") {
		verb = "timed out"
	}
	return fmt.Sprintf("%s; the last attempt %s (%s)", dead.Reason, verb, last.Reason)
}

func (r *Run) finalTask(ctx context.Context, ended endedRun) (string, error) {
	if len(ended.tasks) == 1 && ended.summary.Tasks == 1 {
		return ended.tasks[0].Task, nil
	}
	graph, err := r.graph(ctx, ended)
	if err != nil {
		return "", err
	}
	isUpstream := map[string]bool{}
	for _, task := range graph {
		for _, name := range task.DependsOn {
			isUpstream[name] = true
		}
	}
	var final []string
	for _, task := range graph {
		if !isUpstream[task.Name] {
			final = append(final, task.Name)
		}
	}
	sort.Strings(final)
	switch len(final) {
	case 0:
		return "", newError(ErrNoNode, "%v is being deleted", r)
	case 1:
		return final[0], nil
	}
	return "", newError(ErrNoResult, "%v has %d final tasks; name one, such as %s or %s",
		r, len(final), final[0], final[1])
}

// graph returns the names and dependencies of the run's tasks, without the items of fan-outs.
func (r *Run) graph(ctx context.Context, ended endedRun) (graph []api.TasksTask, _ error) {
	if ended.summary.Tasks > smallRunTasks {
		err := r.read(ctx, func() error {
			job, err := r.job.tasks().DescribeJob(ctx,
				api.TasksDescribeJobParams{Job: r.job.Name, Revision: &ended.summary.Revision})
			if job.Definition != nil {
				graph = job.Definition.Tasks
			}
			return err
		})
		return graph, err
	}
	for _, task := range ended.tasks {
		if !strings.Contains(task.Task, "~") {
			details, err := r.taskIgnoringResult(ctx, task.Task)
			if err != nil {
				return nil, err
			}
			graph = append(graph, api.TasksTask{Name: task.Task, DependsOn: details.DependsOn})
		}
	}
	return graph, nil
}
