package troupe

import (
	"sync"
	"time"

	"troupe.example/troupe/api"
)

const (
	tickInterval     = 50 * time.Millisecond
	progressInterval = time.Second
	logInterval      = time.Second
)

// workerTimer sends the heartbeats, progress and logs of all running handlers, and ends their grace.
// Its goroutine runs only while handlers do.
type workerTimer struct {
	mutex     sync.Mutex // Also guards each supervision.
	running   map[*Task]*supervision
	isTicking bool
}

// supervision is the timer's state for one running handler.
type supervision struct {
	handler     *handlerContext
	grace       time.Duration
	reported    time.Time
	logged      time.Time
	lost        time.Time // Zero while the scheduler knows of the attempt in a live session.
	isGraceOver bool      // The handler's context has a pending or a real end.
}

// supervise returns the function that ends the supervision, and says whether the grace has ended.
func (w *worker) supervise(t *Task, handler *handlerContext, grace time.Duration) func() (isGraceOver bool) {
	timer, now := &w.timer, time.Now()
	state := &supervision{handler: handler, grace: grace, reported: now, logged: now}
	timer.mutex.Lock()
	defer timer.mutex.Unlock()
	if timer.running[t] = state; !timer.isTicking {
		timer.isTicking = true
		go func() {
			for sleep(w.ctx, tickInterval) && w.tick() {
			}
		}()
	}
	return func() bool {
		timer.mutex.Lock()
		defer timer.mutex.Unlock()
		delete(timer.running, t)
		return state.isGraceOver
	}
}

// tick returns false if no handler runs. The first heartbeat in a new session reclaims a task.
func (w *worker) tick() bool {
	timer, session, now := &w.timer, w.session.Load(), time.Now()
	isLost := session.Err() != nil
	var due []pendingReport
	progress := map[*Task]*[]byte{}
	timer.mutex.Lock()
	for t, state := range timer.running {
		if now.Sub(state.logged) >= logInterval {
			state.logged = now
			t.sendLogInBackground()
		}
		if isLost {
			if state.lost = orDefault(state.lost, now); since(state.lost) >= state.grace {
				state.isGraceOver = true
				state.handler.setPending(true)
			}
		} else if state.needsHeartbeat(t, session) {
			progress[t] = t.unsentProgress.Load()
			report := api.TasksReport{State: "running", Output: *orDefault(progress[t], new([]byte))}
			due = append(due, pendingReport{task: t, report: report})
		}
	}
	goesOn := len(timer.running) > 0
	timer.isTicking = goesOn
	timer.mutex.Unlock()
	hasFailed := false
	for batch, rest := splitReports(due); len(batch) > 0; batch, rest = splitReports(rest) {
		w.sendShared(workerSession{session}, batch, func(sent pendingReport, err error) {
			if hasFailed = hasFailed || err != nil; err == nil {
				sent.task.unsentProgress.CompareAndSwap(progress[sent.task], nil)
				sent.task.progress.reportedIn.Store(session)
				timer.confirm(sent.task, now)
			}
		})
	}
	if hasFailed { // The next tick repeats those heartbeats.
		sleep(w.ctx, checkInterval)
	}
	return goesOn
}

// confirm notes an answered heartbeat. It retracts the end of the grace, unless the handler has noticed it.
func (timer *workerTimer) confirm(t *Task, sent time.Time) {
	timer.mutex.Lock()
	defer timer.mutex.Unlock()
	if state := timer.running[t]; state != nil {
		state.reported, state.lost = sent, time.Time{}
		state.isGraceOver = state.isGraceOver && state.handler.setPending(false)
	}
}

func (s *supervision) needsHeartbeat(t *Task, session *Session) bool {
	if s.isGraceOver && s.handler.Context.Err() != nil { // Another worker may have the task by now.
		return false
	}
	interval, silence := time.Duration(t.HeartbeatTimeoutMs)*time.Millisecond/3, since(s.reported)
	return session != t.progress.reportedIn.Load() || interval > 0 && silence >= interval ||
		t.unsentProgress.Load() != nil && silence >= progressInterval
}
