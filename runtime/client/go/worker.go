package troupe

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

// While all slots are taken, a poll can only bring a cancellation, so a short task needs no poll.
const fullPause = 50 * time.Millisecond

// A report's reply can bring a task after a poll has named its removal. Only a whole poll finds that.
const wholePollInterval = 10 * time.Second

// WorkerOptions select the tasks of a worker.
type WorkerOptions struct {
	Labels    []string
	Jobs      []string // The handler's jobs; required. A name may end in *, and "*" takes all.
	Slots     int      // The number of tasks that run at once; by default 1.
	Component string   // If it is empty, the server finds the scheduler.

	// SecretsDir has one file for each secret. Without it, the worker takes no task with secrets.
	SecretsDir string

	// NamePrefix begins the worker's unique name; by default the host, or a team's name.
	NamePrefix string

	// Resources are the amounts that the worker's tasks share.
	Resources map[string]int64

	// Load is the load from other work. The scheduler prefers workers with a low load.
	Load int64

	// LoadFunc is called every second in a goroutine of its own, and replaces Load. While it fails or
	// hangs, the last load stays.
	LoadFunc func(context.Context) (int64, error)
}

// TaskHandler executes one attempt of a task, and returns its result. Its context ends after a
// cancellation, a timeout or a reassignment, and when the worker has had no session for the job's
// worker_grace. A task can run more than once, so its effects must be idempotent.
type TaskHandler func(context.Context, *Task) ([]byte, error)

// Work executes the scheduler's tasks, each in a goroutine, and registers again after an outage. It
// returns only after all handlers have returned. The handler gets no task that has a command.
//
// The end of ctx drains: the running handlers finish, their outcomes are reported, tasks that have
// not started go back to the scheduler, and Work returns nil.
func (c *Client) Work(ctx context.Context, options WorkerOptions, handler TaskHandler) error {
	if strings.Trim(strings.Join(options.Jobs, ""), ", \t") == "" {
		return newError(ErrBadRequest, `a worker needs the names of its handler's jobs; set Jobs, with "*" `+
			"for all jobs, or call Job.Work")
	}
	if options.Slots < 0 {
		return newError(ErrBadRequest, "a worker needs at least one slot, not %d", options.Slots)
	}
	if options.Load < 0 || options.Load > maxLoad {
		return newError(ErrBadRequest, "a worker's Load must be from 0 to 10^9, not %d", options.Load)
	}
	if options.SecretsDir != "" {
		directory, err := filepath.Abs(options.SecretsDir)
		if info, statErr := os.Stat(directory); err != nil || statErr != nil || !info.IsDir() {
			return newError(ErrBadRequest, "SecretsDir %q is not a directory", options.SecretsDir)
		}
		options.SecretsDir = directory
	}
	options.Slots = orDefault(options.Slots, 1)
	prefix := options.NamePrefix
	if prefix == "" {
		prefix = hostName()
	}
	// A lost session would keep the worker's name, and get new tasks, until it expires.
	w := &worker{client: c, options: options, handler: handler, own: c.newRenewedSession(true),
		name:  uniqueWorkerName(prefix),
		turns: taskTurns{holders: map[string]*Task{}},
		timer: workerTimer{running: map[*Task]*supervision{}}, hasRoom: make(chan struct{}, 1),
		slots: make(chan struct{}, options.Slots), inbox: map[attemptKey]*Task{}}
	var cancel context.CancelFunc
	w.ctx, cancel = join(detached{ctx}, c.ctx)
	defer func() { cancel(); w.own.close(); w.goroutines.Wait() }()
	ctx, stopWorking := context.WithCancel(ctx)
	defer stopWorking()
	w.working = ctx
	w.load.start(ctx, c, options)
	for ctx.Err() == nil {
		if err := w.follow(ctx, false); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return w.drain()
}

type attemptKey struct {
	name    string
	attempt int64
	fence   uint64
}

func keyOf(assignment api.TasksAssignment) attemptKey {
	return attemptKey{assignment.Name, assignment.Attempt, assignment.Fence}
}

// worker holds a name across sessions. As an api.Caller, it repeats a call until it is answered.
type worker struct {
	client  *Client
	options WorkerOptions
	handler TaskHandler
	name    string
	ctx     context.Context // Ends when Work returns.
	working context.Context // Ends when the drain begins.
	load    loadMeter
	own     *renewedSession
	slots   chan struct{} // A cancelled handler keeps its slot until it returns.
	turns   taskTurns
	reports reportQueue
	timer   workerTimer
	hasRoom chan struct{} // A report has left a slot without a task.

	session    atomic.Pointer[Session] // In which the worker has last registered.
	goroutines sync.WaitGroup
	unfinished atomic.Int64 // The attempts whose goroutine runs.
	unreported atomic.Int64 // The attempts whose handler runs, or whose outcome is not yet reported.

	// The replies to polls and reports arrive in any order. If an outdated one lists an ended attempt,
	// the scheduler refuses the second start.
	inboxMutex sync.Mutex
	inbox      map[attemptKey]*Task // Each attempt starts once, in whichever session.
	withdrawn  []*Task              // They may still hold a slot, or owe a report. The oldest is first.

	polledTasks atomic.Int64 // The number of new attempts that polls have brought.

	// Only the goroutine of Work uses the following fields.
	isDraining   bool  // As the scheduler knows it.
	isInboxFinal bool  // It was read after the scheduler learnt of the drain.
	sentLoad     int64 // Negative if the last registration has failed.
	offer        offer // Of the last registration, even if that has failed.

	cursor      string // If it is set, the next poll asks only for the changes.
	wholePollAt time.Time

	blockedSession *Session // The last one that the log has named.
}

// drain waits through an outage while handlers run, and then for one session timeout.
func (w *worker) drain() error {
	for {
		if s := w.session.Load(); s == nil || s.Err() != nil {
			if w.unreported.Load() == 0 {
				return nil
			}
		} else if w.isInboxFinal && w.unfinished.Load() == 0 {
			return nil
		}
		hadHandlers := len(w.slots) > 0
		ctx, cancel := context.WithTimeout(w.ctx, w.client.options.SessionTimeout+pollMs*time.Millisecond)
		err := w.follow(ctx, true)
		isOutage := errors.Is(ctx.Err(), context.DeadlineExceeded)
		cancel()
		switch {
		case w.client.ctx.Err() != nil:
			return ErrClosed
		case err != nil && !isOutage:
			return err
		case err != nil && !hadHandlers && w.unreported.Load() > 0:
			return newError(ErrOutcomeUnknown, "the worker %s has stopped in an outage, so its last "+
				"tasks may run again: %v", w.name, err)
		}
	}
}

func (w *worker) follow(ctx context.Context, isDraining bool) error {
	return w.client.retry(ctx, "the worker "+w.name, func() error {
		err := w.poll(ctx, isDraining)
		if errors.Is(err, ErrNodeExists) { // The server is still removing the lost session's znodes.
			return newError(ErrUnavailable, "%v", err)
		}
		return err
	})
}

// poll waits for a change of the assignments, and starts or cancels attempts to match.
func (w *worker) poll(ctx context.Context, isDraining bool) error {
	w.warnIfBlocked()
	s, err := w.own.get(ctx)
	if err != nil {
		return err
	}
	tasks := w.calls(workerSession{s})
	sent := w.offer
	w.offer = w.reviewSlots()
	if s != w.session.Load() || isDraining != w.isDraining {
		if err := w.register(ctx, tasks, isDraining); err != nil {
			return err
		}
		w.session.Store(s)
		w.isDraining = isDraining
	} else if isRetry := w.sentLoad < 0; w.load.last.Load().value != w.sentLoad || w.offer != sent {
		if err := w.register(ctx, tasks, isDraining); err != nil && (isInterruption(err) || ctx.Err() != nil) {
			return err
		} else if err != nil && !isRetry { // For example, a quota is full.
			w.client.options.Logf("troupe: the worker %s goes on, but cannot update its load or slots: %v", w.name, err)
		}
	}
	w.giveBackSurplus()
	poll := api.TasksPollParams{Worker: w.name, Cursor: w.cursor}
	if w.cursor = ""; poll.Cursor == "" || time.Since(w.wholePollAt) >= wholePollInterval {
		poll.Cursor, w.wholePollAt = "", time.Now()
	}
	if isDraining == w.isInboxFinal {
		poll.WaitMs = pollMs
	}
	known := map[attemptKey]bool{}
	w.inboxMutex.Lock()
	for key := range w.inbox {
		if known[key] = true; poll.Cursor == "" {
			poll.Known = append(poll.Known, key.name)
		}
	}
	isIdle := len(known)+len(w.withdrawn) == 0 && w.offer.slots == w.options.Slots
	w.inboxMutex.Unlock()
	if load := w.load.last.Load(); isIdle && !isDraining && load.value == w.sentLoad {
		ctx = idling(ctx, load.current)
	}
	result, err := tasks.Poll(ctx, poll)
	if err != nil {
		return err
	}
	isCurrent := poll.Cursor == "" || w.narrowToChanges(known, result)
	isComplete, isFull := w.polled(known, result.Assignments, isDraining)
	if isCurrent && isComplete {
		w.cursor = result.Cursor
	}
	if w.isInboxFinal = isComplete && isDraining; isFull && !isDraining {
		select {
		case <-w.hasRoom:
		case <-time.After(fullPause):
		}
	}
	return nil
}

func (w *worker) warnIfBlocked() {
	if s := w.session.Load(); s != nil && s != w.blockedSession && s.Err() != nil && s.blocked > 0 {
		w.blockedSession = s
		w.client.options.Logf("troupe: the worker %s has lost its session, because this process was blocked "+
			"for at least %v, so its tasks may run again; give the process more processor time or memory, "+
			"or raise SessionTimeout", w.name, s.blocked)
	}
}

// narrowToChanges keeps only the known attempts that a reply with changes is about. It returns false if
// the reply removes a task that has arrived since the poll, because that may be a newer attempt.
func (w *worker) narrowToChanges(known map[attemptKey]bool, changes api.TasksPollResult) bool {
	isRemoved, isListed := map[string]bool{}, map[string]bool{}
	for _, name := range changes.Removed {
		isRemoved[name] = true
	}
	for _, assignment := range changes.Assignments {
		isListed[assignment.Name] = true
	}
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	isCurrent := true
	for key := range w.inbox {
		isCurrent = isCurrent && (known[key] || !isRemoved[key.name])
	}
	for key := range known {
		if !isRemoved[key.name] && !isListed[key.name] {
			delete(known, key)
		}
	}
	return isCurrent
}

// polled withdraws an attempt that the poll omits only if it was known before the poll. The result is
// incomplete if a new attempt is brief; the next poll delivers that one, because it is still unknown.
func (w *worker) polled(known map[attemptKey]bool, listed []api.TasksAssignment,
	isDraining bool) (isComplete, isFull bool) {
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	isComplete = true
	for _, assignment := range listed {
		key := keyOf(assignment)
		if task := w.inbox[key]; task == nil && !known[key] && assignment.Brief {
			isComplete = false
		} else if task == nil && !known[key] {
			w.polledTasks.Add(1)
			w.start(&Task{TasksAssignment: assignment, cameInDrain: isDraining}, assignment.Details)
		} else if task != nil && assignment.Cancelled {
			task.cancel(true)
		}
		delete(known, key)
	}
	for key := range known {
		w.withdraw(key)
	}
	select {
	case <-w.hasRoom:
	default:
	}
	return isComplete, len(w.inbox) >= w.options.Slots
}

// startsAtOnce reports whether the slot that an outcome has freed would be the next task's.
func (w *worker) startsAtOnce() bool {
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	claims := len(w.inbox)
	for _, task := range w.withdrawn {
		if task.progress.stage.Load() <= stageRunning {
			claims++
		}
	}
	return claims <= w.options.Slots && w.working.Err() == nil
}

// continued starts the tasks that a report has returned, and needs inboxMutex. A drain leaves the
// unstarted ones to its poll. If startedIn is nil, each task must report its start.
func (w *worker) continued(next []api.TasksNextTask, startedIn *Session) {
	for _, given := range next {
		if w.inbox[keyOf(*given.Assignment)] == nil && (given.Started || w.working.Err() == nil) {
			task := &Task{TasksAssignment: *given.Assignment}
			if given.Started {
				task.progress.reportedIn.Store(startedIn)
			}
			w.start(task, given.Details)
		}
	}
	if len(w.inbox) < w.options.Slots {
		select {
		case w.hasRoom <- struct{}{}:
		default:
		}
	}
}

// withdraw needs inboxMutex.
func (w *worker) withdraw(key attemptKey) {
	if task := w.inbox[key]; task != nil {
		task.cancel(false)
		delete(w.inbox, key)
		w.withdrawn = append(w.withdrawn, task)
	}
}

func (w *worker) register(ctx context.Context, tasks api.Tasks, isDraining bool) error {
	options, features := w.options, "env"
	w.cursor = ""
	if w.session.Load() == nil {
		if err := w.claimName(ctx, tasks); err != nil {
			return err
		}
	}
	if options.SecretsDir != "" {
		features += ",secrets,masking"
	}
	load := w.load.last.Load().value
	record := fmt.Sprintf("%sload: %d\nlabels: %s\ndraining: %t\nfeatures: %s,no-commands,next-task,brief-polls\n",
		w.offer.lines(), load, strings.Join(options.Labels, ","), isDraining, features)
	for name, amount := range options.Resources {
		record += fmt.Sprintf("resource-%s: %d\n", name, amount)
	}
	record += "jobs: " + strings.Join(options.Jobs, ",") + "\n"
	err := tasks.Register(ctx, api.TasksRegisterParams{Worker: w.name, Record: record})
	if w.sentLoad = load; err != nil {
		w.sentLoad = -1
	}
	return err
}

// start needs inboxMutex.
func (w *worker) start(task *Task, given *api.TasksTaskDetails) {
	task.worker, w.inbox[keyOf(task.TasksAssignment)] = w, task
	var ctx context.Context
	task.wanted, task.revoke = context.WithCancel(w.ctx)
	ctx, task.stop = context.WithCancel(task.wanted)
	task.progress.arrived = time.Now()
	if task.Cancelled {
		task.cancel(true)
	}
	w.goroutines.Add(1)
	w.unfinished.Add(1)
	go func() {
		defer w.goroutines.Done()
		defer w.unfinished.Add(-1)
		defer task.revoke()
		defer task.progress.stage.Store(stageEnded)
		if err := task.run(ctx, given); err != nil && w.ctx.Err() == nil {
			w.client.options.Logf("troupe: cannot report task %s: %v", task.Name, err)
		}
	}()
}

func (w *worker) calls(caller api.Caller) api.Tasks {
	return api.Tasks{Caller: caller, Component: w.options.Component}
}

func (w *worker) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	for hasWarned := false; ; {
		body, err := workerSession{w.session.Load()}.Invoke(ctx, call)
		if isOlderServer(err) && !hasWarned { // Work reports only an outage.
			hasWarned = true
			w.client.options.Logf("troupe: the worker %s waits until the server accepts a call: %v", w.name, err)
		}
		if !isInterruption(err) || !sleep(ctx, checkInterval) {
			return body, err
		}
	}
}

// workerSession recognises the scheduler's answer to an expired session, which is no_auth.
type workerSession struct{ *Session }

func (s workerSession) Invoke(ctx context.Context, call api.Call) ([]byte, error) {
	body, err := s.Session.Invoke(ctx, call)
	if errors.Is(err, ErrNoAuth) {
		if lost := s.confirm(ctx); lost != nil {
			return nil, lost
		}
	}
	return body, err
}
