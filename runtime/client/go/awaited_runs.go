package troupe

import (
	"sync"
	"time"

	"troupe.example/troupe/api"
)

const maxAwaitChanges = 1000 // The server's limit for each of add and remove.

type runID struct{ job, run string }

// endedRun is what the monitor has learnt of a run's end.
type endedRun struct {
	summary *api.TasksRunFacts // Nil if the run is missing or unreadable.
	outcome *api.TasksOutcome  // Of the only final task, if the reply has brought it.
}

// runWait is one caller's wait for a run.
type runWait struct {
	run         *Run
	waitingTask string
	since       time.Time
	checked     bool // Polling has found the run active. Only the monitor's goroutine uses it.

	began      uint64 // Calls with a higher serial were sent after the wait began.
	isRepeated bool   // The server may have had the run before, so an earlier call may be outdated.

	done  chan struct{} // Closed once ended or err is set.
	ended endedRun
	err   error
}

// id has the job's name as the server returns it: JSON replaces bytes that are not UTF-8.
func (w *runWait) id() runID { return runID{string([]rune(w.run.job.Name)), w.run.name} }

// awaitedRuns has the waits of a client, and the changes that the server's copy of their runs still
// lacks. It makes the calls of await_runs and applies their replies, but sends nothing.
type awaitedRuns struct {
	mutex    sync.Mutex
	wanted   map[runID]map[*runWait]bool // No entry is empty.
	toAdd    map[*runWait]bool           // Each of them is in wanted.
	toRemove map[runID]bool              // None of them is in wanted.
	serial   uint64                      // Of the last call.
}

func newAwaitedRuns() *awaitedRuns {
	return &awaitedRuns{wanted: map[runID]map[*runWait]bool{}, toAdd: map[*runWait]bool{},
		toRemove: map[runID]bool{}}
}

func (a *awaitedRuns) begin(run *Run, waitingTask string) *runWait {
	wait := &runWait{run: run, waitingTask: waitingTask, since: time.Now(), done: make(chan struct{})}
	id := wait.id()
	a.mutex.Lock()
	defer a.mutex.Unlock()
	wait.began, wait.isRepeated = a.serial, a.wanted[id] != nil || a.toRemove[id]
	if a.wanted[id] == nil {
		a.wanted[id] = map[*runWait]bool{}
	}
	a.wanted[id][wait], a.toAdd[wait] = true, true
	delete(a.toRemove, id)
	return wait
}

// finish sets the outcome of a wait, unless it has one.
func (a *awaitedRuns) finish(wait *runWait, ended endedRun, err error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.finishLocked(wait, ended, err)
}

func (a *awaitedRuns) finishLocked(wait *runWait, ended endedRun, err error) {
	id := wait.id()
	if !a.wanted[id][wait] {
		return
	}
	delete(a.toAdd, wait)
	if delete(a.wanted[id], wait); len(a.wanted[id]) == 0 {
		delete(a.wanted, id)
		a.toRemove[id] = true
	}
	wait.ended, wait.err = ended, err
	close(wait.done)
}

func (a *awaitedRuns) failAll(err error) {
	for _, wait := range a.waits() {
		a.finish(wait, endedRun{}, err)
	}
}

func (a *awaitedRuns) waits() (all []*runWait) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	for _, waits := range a.wanted {
		for wait := range waits {
			all = append(all, wait)
		}
	}
	return all
}

func (a *awaitedRuns) isEmpty() bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return len(a.wanted) == 0
}

// resetCall begins the server's copy again. Later calls add the runs that do not fit.
func (a *awaitedRuns) resetCall() api.TasksAwaitRunsParams {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	for _, waits := range a.wanted {
		for wait := range waits {
			a.toAdd[wait] = true
		}
	}
	a.toRemove = map[runID]bool{}
	call := a.nextCall()
	call.Reset = api.Ptr(true)
	return call
}

// waitingCall alone removes runs, so a run in neither wanted nor toRemove is not in its reply by an
// earlier add. It does not wait while further removals are due.
func (a *awaitedRuns) waitingCall(limit time.Duration) api.TasksAwaitRunsParams {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	call := a.nextCall()
	for id := range a.toRemove {
		if len(call.Remove) == maxAwaitChanges {
			return call
		}
		call.Remove = append(call.Remove, api.TasksAwaitedRun{Job: id.job, Run: id.run})
		delete(a.toRemove, id)
	}
	call.WaitMs = millisecondsUp(limit)
	return call
}

// addingCall adds runs beside a waiting call. It returns false if there are none.
func (a *awaitedRuns) addingCall() (api.TasksAwaitRunsParams, bool) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if len(a.toAdd) == 0 {
		return api.TasksAwaitRunsParams{}, false
	}
	return a.nextCall(), true
}

func (a *awaitedRuns) nextCall() api.TasksAwaitRunsParams {
	a.serial++
	call := api.TasksAwaitRunsParams{Serial: api.Ptr(a.serial)}
	for wait := range a.toAdd {
		if len(call.Add) == maxAwaitChanges {
			break
		}
		id := wait.id()
		call.Add = append(call.Add, api.TasksAwaitedRun{Job: id.job, Run: id.run, WaitingTask: wait.waitingTask})
		delete(a.toAdd, wait)
	}
	return call
}

// replied ends the waits for the runs in a reply. If the reply may describe a run as it was before a
// wait began, such as before its start or its repair, the next call asks again.
func (a *awaitedRuns) replied(serial uint64, runs []api.TasksEndedRun) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	for _, run := range runs {
		id, ended := runID{run.Job, run.Run}, endedRun{run.Summary, run.Outcome}
		for wait := range a.wanted[id] {
			if wait.began < serial || !wait.isRepeated && run.Summary != nil {
				a.finishLocked(wait, ended, nil)
			} else {
				a.toAdd[wait] = true
			}
		}
		if a.wanted[id] == nil {
			a.toRemove[id] = true
		}
	}
}
