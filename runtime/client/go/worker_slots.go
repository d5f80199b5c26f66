package troupe

import (
	"fmt"
	"sort"
	"strings"
	"sync/atomic"
	"time"
)

const (
	hungAfter     = 3 * time.Second // A handler that returns this soon after its cancellation is not hung.
	maxNamedTasks = 8
	noSlotNote    = "the worker has returned the task, because hung handlers occupy its slots"
)

// An attempt only moves to later stages.
const (
	stageWaiting   int32 = iota // It has no slot yet.
	stageStarting               // It has a slot, and its handler has not begun.
	stageRunning                // Its handler runs.
	stageReturned               // It goes back to the scheduler for lack of a slot.
	stageStopping               // Its handler will not begin, or may have returned early.
	stageReporting              // Its handler has run to its end, and the outcome is unreported.
	stageEnded
)

// progress is the state of one attempt, as far as it concerns the slots.
type progress struct {
	arrived     time.Time
	stage       atomic.Int32
	cancelledAt atomic.Pointer[time.Time]
	reportedIn  atomic.Pointer[Session] // Of the last report "running".
	isHung      bool                    // Only the goroutine of Work uses it.
}

// isOverdue reports whether the loss of a session has delayed the report of the handler's outcome.
func (p *progress) isOverdue() bool {
	return p.stage.Load() == stageReporting && p.reportedIn.Load().Err() != nil
}

// offer is the part of a worker's record that describes its slots.
type offer struct {
	slots     int
	hungSlots int
	hung      string // The tasks of the oldest hung handlers.
}

func (o offer) lines() string {
	if o.hungSlots == 0 {
		return fmt.Sprintf("slots: %d\n", o.slots)
	}
	return fmt.Sprintf("slots: %d\nhung-slots: %d\nhung: %s\n", o.slots, o.hungSlots, o.hung)
}

// reviewSlots logs each handler that has become hung, or has returned since. It offers no slot while
// an outcome is overdue, or the scheduler might assign that task again.
func (w *worker) reviewSlots() offer {
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	var hung []string
	var remaining []*Task
	isOverdue := false
	for _, task := range w.withdrawn {
		stage := task.progress.stage.Load()
		if task.reviewHandler(stage == stageRunning); task.progress.isHung {
			hung = append(hung, task.Name)
		}
		if stage != stageEnded {
			remaining, isOverdue = append(remaining, task), isOverdue || task.progress.isOverdue()
		}
	}
	w.withdrawn = remaining
	for _, task := range w.inbox {
		isOverdue = isOverdue || task.progress.isOverdue()
	}
	result := offer{slots: w.options.Slots - len(hung), hungSlots: len(hung)}
	if len(hung) > maxNamedTasks {
		hung = hung[:maxNamedTasks]
	}
	if result.hung = strings.Join(hung, ","); isOverdue {
		result.slots = 0
	}
	return result
}

// reviewHandler updates isHung of a withdrawn attempt.
func (t *Task) reviewHandler(isRunning bool) {
	logf, overrun := t.worker.client.options.Logf, time.Since(*t.progress.cancelledAt.Load())
	isHung := isRunning && overrun >= hungAfter
	if isHung && !t.progress.isHung {
		logf("troupe: the handler of task %s has not returned %v after its cancellation, and still occupies "+
			"a slot; make it return when its context ends, or restart the worker", t.Name, overrun.Round(time.Second))
	} else if !isHung && t.progress.isHung {
		logf("troupe: the handler of task %s has returned %v after its cancellation, so its slot is free again",
			t.Name, overrun.Round(time.Second))
	}
	t.progress.isHung = isHung
}

// giveBackSurplus returns the newest tasks for which the hung handlers leave no slot.
func (w *worker) giveBackSurplus() {
	if w.offer.hungSlots == 0 {
		return
	}
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	var waiting []*Task
	free := w.options.Slots - w.offer.hungSlots
	for _, task := range w.inbox {
		if stage := task.progress.stage.Load(); stage == stageStarting || stage == stageRunning ||
			stage == stageWaiting && task.progress.reportedIn.Load() != nil { // The task has a slot.
			free--
		} else if stage == stageWaiting && task.progress.cancelledAt.Load() == nil {
			waiting = append(waiting, task)
		}
	}
	sort.Slice(waiting, func(i, j int) bool { return waiting[i].progress.arrived.Before(waiting[j].progress.arrived) })
	for i, task := range waiting {
		if i >= free && task.progress.stage.CompareAndSwap(stageWaiting, stageReturned) {
			task.cancel(true)
		}
	}
}
