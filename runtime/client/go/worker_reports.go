package troupe

import (
	"runtime"
	"sync"

	"troupe.example/troupe/api"
)

const (
	maxSharedReports     = 64      // A reply has room for the next tasks of about this many.
	maxSharedOutputBytes = 4 << 10 // A larger report has a call of its own.
)

// pendingReport is a report whose attempt waits for the reply.
type pendingReport struct {
	task   *Task
	report api.TasksReport
	done   chan error
}

// reportQueue lets the reports that arrive during a call share the next one.
type reportQueue struct {
	mutex     sync.Mutex
	pending   []pendingReport
	isCalling bool // True while a report is pending.
}

// report returns when the scheduler has answered, also after an outage.
func (t *Task) report(report api.TasksReport) error {
	w, pending := t.worker, pendingReport{t, report, make(chan error, 1)}
	if len(report.Output) > maxSharedOutputBytes || len(report.Items) > 0 {
		return w.sendReports(w, []pendingReport{pending})
	}
	w.reports.mutex.Lock()
	if w.reports.pending = append(w.reports.pending, pending); !w.reports.isCalling {
		w.reports.isCalling = true
		go w.sendPending()
	}
	w.reports.mutex.Unlock()
	return <-pending.done
}

func (w *worker) sendPending() {
	for batch := w.reports.take(); len(batch) > 0; batch = w.reports.take() {
		w.sendShared(w, batch, func(sent pendingReport, err error) { sent.done <- err })
	}
}

// sendShared repeats the reports of a refused call one by one, so that each gets its own error.
func (w *worker) sendShared(caller api.Caller, batch []pendingReport, answered func(pendingReport, error)) {
	err := w.sendReports(caller, batch)
	for i, pending := range batch {
		if err != nil && len(batch) > 1 && !isInterruption(err) {
			answered(pending, w.sendReports(caller, batch[i:i+1]))
		} else {
			answered(pending, err)
		}
	}
}

func (q *reportQueue) take() (batch []pendingReport) {
	runtime.Gosched() // Handlers that are about to return join this call.
	q.mutex.Lock()
	defer q.mutex.Unlock()
	batch, q.pending = splitReports(q.pending)
	q.isCalling = len(batch) > 0
	return batch
}

// splitReports returns the reports of the next call, which stays small enough for a thin link.
func splitReports(all []pendingReport) (first, rest []pendingReport) {
	count := 0
	for size := 0; count < len(all) && count < maxSharedReports && size < smallBatchBytes; count++ {
		size += len(all[count].report.Output)
	}
	return all[:count], all[count:]
}

// sendReports makes one call. It cancels attempts and starts the next ones, as the reply says.
func (w *worker) sendReports(caller api.Caller, batch []pendingReport) error {
	params, outcomes := api.TasksReportParams{Worker: w.name}, int64(0)
	for _, pending := range batch {
		t, report := pending.task, pending.report
		report.Name, report.Attempt, report.Fence = t.Name, &t.Attempt, &t.Fence
		if params.Reports = append(params.Reports, report); report.State == "succeeded" || report.State == "failed" {
			outcomes++
		}
	}
	session, polled := w.session.Load(), w.polledTasks.Load()
	if outcomes > 0 && w.startsAtOnce() {
		params.StartNext = &outcomes
	}
	result, err := w.calls(caller).Report(w.ctx, params)
	if err != nil {
		return err
	}
	w.inboxMutex.Lock()
	defer w.inboxMutex.Unlock()
	for i, pending := range batch {
		if reply := result.Replies[i]; reply == "cancel" || reply == "stale" {
			pending.task.cancel(reply == "cancel")
		} else if reply == "accepted" && pending.report.State != "running" {
			delete(w.inbox, keyOf(pending.task.TasksAssignment))
		}
	}
	if w.polledTasks.Load() != polled { // A poll has overtaken the reply, so a task may have ended already.
		session = nil
	}
	w.continued(result.Next, session)
	return nil
}
