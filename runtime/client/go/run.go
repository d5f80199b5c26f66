package troupe

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"troupe.example/troupe/api"
)

const maxPageRuns = 250 // The server answers for no more in one call.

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
	return resultIn(r.outcomes(ctx, task, false))
}

// JSON is like Result, but decodes the result into value, as json.Unmarshal does. It returns
// ErrNoResult if the result cannot be decoded.
func (r *Run) JSON(ctx context.Context, task string, value any) error {
	outcomes, err := r.outcomes(ctx, task, false)
	result, err := resultIn(outcomes, err)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(result, value); err != nil {
		return newError(ErrNoResult, "the result of task %s of %v is not JSON for a %T (%w); Result returns its bytes",
			outcomes[0].Task, r, value, err)
	}
	return nil
}

// Results is like Result, but returns one result for each item of a fanned-out task, in order. An item
// that was skipped or marked as succeeded has an empty result.
func (r *Run) Results(ctx context.Context, task string) ([][]byte, error) {
	return resultsIn(r.outcomes(ctx, task, true))
}

// Results waits for runs of this job, and returns their results in order, in few requests. Its task and
// its errors are those of Run.Result, for the first run that has no result.
func (j *Job) Results(ctx context.Context, runs []*Run, task string) ([][]byte, error) {
	var names []string
	for _, run := range runs {
		if names = append(names, run.name); run.job.Name != j.Name {
			return nil, newError(ErrBadRequest, "the job %s cannot read %v; use that job's handle", j.Name, run)
		}
	}
	var ended []api.TasksOutcome
	for len(ended) < len(runs) {
		rest, query := runs[len(ended):], api.TasksReadResultsParams{Job: j.Name, Runs: names[len(ended):], Task: task}
		if len(rest) > maxPageRuns {
			query.Runs = query.Runs[:maxPageRuns]
		}
		var page api.TasksReadResultsResult
		err := rest[0].readResults(ctx, func() (err error) { page, err = j.tasks().ReadResults(ctx, query); return err })
		var active *Run // After the end of the page's last one, the earlier ones have mostly ended too.
		for i, outcome := range page.Outcomes {
			if outcome.Code == "active" {
				active = rest[i]
			} else if active == nil {
				if ended = append(ended, outcome); outcome.Code != "ok" {
					return resultsIn(ended, nil)
				}
			}
		}
		if active != nil {
			_, err = active.awaitEnd(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
	return resultsIn(ended, nil)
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

// outcomes waits for the run's end, or after a repair for its new end.
func (r *Run) outcomes(ctx context.Context, task string, items bool) (found []api.TasksOutcome, _ error) {
	query := api.TasksReadResultsParams{Job: r.job.Name, Runs: []string{r.name}, Task: task, Items: &items}
	for {
		ended, err := r.awaitEnd(ctx)
		if err != nil {
			return nil, err
		}
		if final := ended.outcome; final != nil && !items && (task == "" || final.Code == "ok" && final.Task == task) {
			return []api.TasksOutcome{*final}, nil
		}
		err = r.readResults(ctx, func() (err error) { found, err = readOutcomes(ctx, r.job.tasks(), query); return err })
		if err != nil || len(found) == 0 || found[len(found)-1].Code != "active" {
			return found, err
		}
	}
}

// readResults is read, with the explanation of describe if the run is missing.
func (r *Run) readResults(ctx context.Context, action func() error) error {
	err := r.read(ctx, action)
	if errors.Is(err, ErrNoNode) {
		if _, missing := r.readRun(ctx); missing != nil {
			return missing
		}
	}
	return err
}
