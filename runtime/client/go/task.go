package troupe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

const (
	maxLogBytes      = 64 << 10 // The scheduler keeps no more of one attempt.
	maxProgressBytes = 4 << 10  // The scheduler keeps less.
)

// Task is one attempt of a task, with its Payload, Item, FireTime, Date and fencing token. As an
// io.Writer, it appends to the task's log.
type Task struct {
	api.TasksAssignment
	Items [][]byte // The handler sets it for the tasks that fan out over this one.

	Key    string // The key that the run was started with, if any.
	Tenant string

	Env     map[string]string // The job's variables, overridden by the task's.
	Secrets map[string]string // Their values are masked in the log, the result and errors.

	worker   *worker
	stop     context.CancelFunc // Ends the attempt's context.
	wanted   context.Context    // Ends when the scheduler asks for a stop. It is the parent of that context.
	revoke   context.CancelFunc
	progress progress
	mask     mask

	resultUse   string // As in the task's details; empty if they cannot be read.
	hasCommand  bool
	cameInDrain bool

	parameters     []byte
	parametersErr  error
	unsentProgress atomic.Pointer[[]byte]

	logCall   sync.Mutex // Held while output is on its way, which keeps the chunks in order.
	logMutex  sync.Mutex
	logStream maskedStream
	unsent    []byte
	written   uint64
}

// Parameters returns the run's input.
func (t *Task) Parameters() ([]byte, error) { return t.parameters, t.parametersErr }

// JSON decodes the run's parameters into value, as json.Unmarshal does. If the handler returns the
// error for parameters that do not fit, the task fails without a retry.
func (t *Task) JSON(value any) error {
	if t.parametersErr != nil {
		return t.parametersErr
	}
	if err := json.Unmarshal(t.parameters, value); err != nil {
		return &TaskError{Class: "InvalidParameters", Permanent: true, Err: fmt.Errorf(
			"the parameters of run %s of job %s are not JSON for a %T: %w", t.Run, t.Job, value, err)}
	}
	return nil
}

// Progress sets a short value for Run.Status, with its secrets masked. It never waits for the
// network: the worker sends the newest value about once a second.
func (t *Task) Progress(value []byte) {
	if value = t.mask.apply(value); len(value) > maxProgressBytes {
		value = value[:maxProgressBytes]
	}
	t.unsentProgress.Store(api.Ptr(append([]byte{}, value...)))
}

// ResultOf reads the result of an upstream task. It returns ErrIncompleteResult if that is cut or
// masked, and ErrNoResult for a fanned-out task, which needs ResultsOf.
func (t *Task) ResultOf(ctx context.Context, task string) ([]byte, error) {
	return resultIn(t.upstream(ctx, task, false))
}

// ResultsOf reads one result for each item of an upstream task, or its only one if it has no fan-out.
// An item that has not succeeded has an empty result.
func (t *Task) ResultsOf(ctx context.Context, task string) ([][]byte, error) {
	return resultsIn(t.upstream(ctx, task, true))
}

func (t *Task) upstream(ctx context.Context, task string, items bool) ([]api.TasksOutcome, error) {
	return readOutcomes(ctx, t.worker.calls(t.worker), api.TasksReadResultsParams{
		Job: t.Job, Runs: []string{t.Run}, Task: task, Items: &items, Upstream: api.Ptr(true)})
}

// Describe reads a task of the same run. Unless that is FannedOut, its Result is that of ResultOf.
func (t *Task) Describe(ctx context.Context, task string) (api.TasksDescribeTaskResult, error) {
	details, err := t.describe(ctx, task)
	if err == nil && !details.FannedOut {
		details.Result, err = t.ResultOf(ctx, task)
	}
	return details, err
}

// describe also succeeds if the task's result is incomplete.
func (t *Task) describe(ctx context.Context, task string) (api.TasksDescribeTaskResult, error) {
	tasks, params := t.worker.calls(t.worker), api.TasksDescribeTaskParams{Job: t.Job, Run: t.Run, Task: task}
	details, err := tasks.DescribeTask(ctx, params)
	if errors.Is(err, ErrIncompleteResult) { // Only a server that has this error knows the field.
		params.WithoutResult = api.Ptr(true)
		return tasks.DescribeTask(ctx, params)
	}
	return details, err
}

// Write never waits for the network. Output that the log cannot hold replaces older output.
func (t *Task) Write(output []byte) (int, error) {
	t.logMutex.Lock()
	defer t.logMutex.Unlock()
	t.appendLog(output, false)
	return len(output), nil
}

// appendLog needs logMutex.
func (t *Task) appendLog(output []byte, isLast bool) {
	output = t.logStream.feed(output, isLast)
	t.written += uint64(len(output))
	if t.unsent = append(t.unsent, output...); len(t.unsent) > maxLogBytes {
		t.unsent = t.unsent[len(t.unsent)-maxLogBytes:]
	}
}

// prepare sets Env and Secrets, or returns the reason why the handler must not run.
func (t *Task) prepare() (err error) {
	if t.hasCommand { // A leader of release 0.8.0 assigns such a task by its labels.
		return &TaskError{Class: "no-shell",
			Err: errors.New("the task has a command, which only `troupe worker --shell` runs")}
	}
	t.Env, t.Secrets = map[string]string{}, map[string]string{}
	for _, variable := range t.TasksAssignment.Env {
		t.Env[variable.Name] = variable.Value
	}
	for _, name := range t.TasksAssignment.Secrets {
		if t.Secrets[name], err = readSecret(t.worker.options.SecretsDir, name); err != nil {
			return &TaskError{Class: "missing_secret", Err: err}
		}
	}
	t.mask = newMask(t.Secrets)
	t.logStream.mask = t.mask
	return nil
}

// details needs no call if a poll or a report has returned them with the task.
func (t *Task) details(ctx context.Context, given *api.TasksTaskDetails) (api.TasksDescribeTaskResult, error) {
	if given == nil {
		return t.describe(ctx, t.Task)
	}
	return api.TasksDescribeTaskResult(*given), nil
}

// run reports the attempt's start, calls the handler, and reports the outcome.
func (t *Task) run(ctx context.Context, given *api.TasksTaskDetails) error {
	w := t.worker
	details, err := t.details(ctx, given)
	if err != nil && ctx.Err() == nil {
		w.client.options.Logf("troupe: task %s will be cancelled if the session is lost, because "+
			"its worker_grace cannot be read: %v", t.Name, err)
	}
	t.resultUse, t.parameters, t.parametersErr = details.ResultUse, details.Parameters, err
	if t.Key, t.Tenant = details.Key, details.Tenant; t.Key == "" && strings.HasPrefix(t.Run, "k-") {
		t.Key = t.Run[len("k-"):] // The worker may not be allowed to read the details.
	}
	t.hasCommand = details.Command != ""
	if t.cameInDrain && details.State == "assigned" { // Returning a started task would count as a failure.
		return t.reportUnstarted()
	}
	select {
	case w.slots <- struct{}{}:
	case <-ctx.Done():
		return t.reportUnstarted()
	}
	if !t.progress.stage.CompareAndSwap(stageWaiting, stageStarting) {
		<-w.slots
		return t.reportUnstarted()
	}
	w.turns.acquire(ctx, t)
	defer w.turns.release(t) // After the report, because a late outcome counts only until the retry starts.
	err = nil
	if started := t.progress.reportedIn.Load(); ctx.Err() == nil && (started == nil || started.Err() != nil) {
		t.progress.reportedIn.Store(w.session.Load())
		err = t.report(api.TasksReport{State: "running"})
	}
	if ctx.Err() != nil {
		t.releaseSlot()
		return t.reportUnstarted()
	} else if err != nil {
		t.releaseSlot()
		return err
	}
	w.unreported.Add(1)
	defer w.unreported.Add(-1)
	outcome, isGraceOver := t.execute(ctx, time.Duration(details.WorkerGraceMs)*time.Millisecond)
	if outcome.State == "cancelled" && isGraceOver {
		// A lost task needs no report: the scheduler retries it, and counts no failure.
		if details, err = t.details(w.ctx, nil); err != nil ||
			details.State != "running" && details.State != "cancelling" {
			return err
		}
		outcome = t.failure(&TaskError{Class: "worker-restarted",
			Err: errors.New("the worker lost its session during this attempt")})
	}
	return t.reportOutcome(outcome)
}

func (t *Task) reportUnstarted() error {
	report := api.TasksReport{State: "cancelled"}
	if t.progress.stage.Load() == stageReturned {
		report.Note = noSlotNote
	}
	return t.report(report)
}

// cancel ends the attempt. Unless it is revoked, a handler that does not notice keeps its outcome.
func (t *Task) cancel(isRevoked bool) {
	t.progress.cancelledAt.CompareAndSwap(nil, api.Ptr(time.Now()))
	if isRevoked {
		t.revoke()
	}
	t.stop()
}

func (t *Task) releaseSlot() {
	t.progress.stage.CompareAndSwap(stageStarting, stageStopping)
	<-t.worker.slots
}

// execute calls the handler beside its heartbeats, and returns when the whole log is sent.
func (t *Task) execute(ctx context.Context, grace time.Duration) (api.TasksReport, bool) {
	if err := t.prepare(); err != nil {
		t.releaseSlot()
		t.worker.client.options.Logf("troupe: task %s failed: %v", t.logName(), err)
		return t.failure(err), false
	}
	handlerCtx := newHandlerContext(context.WithValue(t.wanted, ownTaskKey{}, t), ctx.Done())
	endSupervision := t.worker.supervise(t, handlerCtx, grace)
	var result []byte
	t.progress.stage.Store(stageRunning)
	err := t.worker.client.protect(func() (err error) {
		if len(t.mask) > 0 {
			defer t.maskPanic()
		}
		result, err = t.worker.handler(handlerCtx, t)
		return err
	})
	outcome := api.TasksReport{State: "cancelled"}
	if handlerCtx.setPending(false) { // The handler may have returned early.
		t.progress.stage.Store(stageStopping)
	} else {
		t.progress.stage.Store(stageReporting)
		outcome = t.outcome(result, err)
	}
	t.releaseSlot()
	isGraceOver := endSupervision()
	t.logCall.Lock()
	t.sendLog(true)
	return outcome, isGraceOver
}

// maskPanic keeps secrets out of the client's own log, which shows the value of a panic.
func (t *Task) maskPanic() {
	if value := recover(); value != nil {
		panic(t.mask.applyToText(fmt.Sprint(value)))
	}
}

func (t *Task) sendLogInBackground() {
	if t.logCall.TryLock() {
		go t.sendLog(false)
	}
}

// sendLog sends the new output, and unlocks logCall.
func (t *Task) sendLog(isLast bool) {
	defer t.logCall.Unlock()
	t.logMutex.Lock()
	t.appendLog(nil, isLast)
	chunk := api.TasksLogChunk{Name: t.Name, Attempt: &t.Attempt, Fence: &t.Fence, Data: t.unsent,
		Offset: api.Ptr(t.written - uint64(len(t.unsent)))}
	t.unsent = nil
	t.logMutex.Unlock()
	if len(chunk.Data) == 0 {
		return
	}
	w := t.worker
	err := w.calls(w).AppendLogs(w.ctx, api.TasksAppendLogsParams{Worker: w.name, Chunks: []api.TasksLogChunk{chunk}})
	if err != nil && w.ctx.Err() == nil {
		w.client.options.Logf("troupe: output of task %s is not stored: %v", t.Name, err)
	}
}
