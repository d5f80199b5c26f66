package troupe

// This file has the waits and reads of a run's handle, which run in the caller's goroutine.

import (
	"context"
	"errors"
	"time"
)

const (
	maxRunReads = 8           // One reply can end many waits, and each read takes a connection.
	maxLead     = time.Second // A wait asks why its run has not ended at most so long before its deadline.
)

// awaitEnd returns a run that has a summary, or an error.
func (r *Run) awaitEnd(ctx context.Context) (endedRun, error) {
	for {
		ended, err := r.awaitOnce(ctx)
		if err == nil && ended.summary == nil { // Only describe_run says why.
			ended, err = r.readRun(ctx)
		}
		if err != nil || ended.summary.State != RunActive {
			return ended, err
		}
		if !sleep(ctx, maxBackoff) { // The run was started just now.
			return ended, r.waitEnded(ctx, "")
		}
	}
}

func (r *Run) awaitOnce(ctx context.Context) (endedRun, error) {
	monitor := r.job.client.monitor(r.job.Component)
	_, waitingTask := ownTask(ctx)
	wait := monitor.begin(r, waitingTask)
	reason, stop := r.explainBeforeDeadline(ctx)
	defer stop()
	select {
	case <-wait.done:
	case <-ctx.Done():
		text := reason()
		if outage := monitor.outage.Load(); outage != nil {
			text = "no member answers: " + (*outage).Error()
		}
		monitor.runs.finish(wait, endedRun{}, r.waitEnded(ctx, text))
	case <-r.job.client.ctx.Done():
		monitor.runs.finish(wait, endedRun{}, ErrClosed)
	}
	return wait.ended, wait.err
}

// explainBeforeDeadline asks why the run has not ended, shortly before the deadline of ctx, so that
// the wait need not exceed it. The function reason returns the answer, or "" if there is none.
func (r *Run) explainBeforeDeadline(ctx context.Context) (reason func() string, stop func()) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return func() string { return "" }, func() {}
	}
	// A child of a handler's context would count as a look at the task's cancellation.
	asking, cancel := context.WithDeadline(context.Background(), deadline)
	texts, remaining := make(chan string, 2), time.Until(deadline)
	timer := time.AfterFunc(remaining-shorter(remaining/2, maxLead), func() {
		_ = r.inTurn(asking, func() error {
			texts <- "no member has answered in time"
			status, err := r.Status(asking)
			if err == nil {
				texts <- status.Waiting
			} else if !isInterruption(err) && asking.Err() == nil {
				texts <- err.Error()
			}
			return nil
		})
	})
	return func() (text string) {
		for len(texts) > 0 {
			text = <-texts
		}
		return text
	}, func() { timer.Stop(); cancel() }
}

func (r *Run) waitEnded(ctx context.Context, reason string) error {
	kind := errTimedOut
	if errors.Is(ctx.Err(), context.Canceled) {
		kind, reason = &Error{Code: "cancelled"}, ""
	}
	if reason != "" {
		reason = " (" + reason + ")"
	}
	return newError(kind, "the wait for %v has ended (%w), which does not stop the run%s; wait again, or cancel it",
		r, ctx.Err(), reason)
}

// inTurn calls action once fewer than maxRunReads others are in progress.
func (r *Run) inTurn(ctx context.Context, action func() error) error {
	turns := r.job.client.runReads
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return action()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read repeats action through an outage.
func (r *Run) read(ctx context.Context, action func() error) error {
	err := r.job.client.retry(ctx, "the wait for "+r.String(), func() error { return r.inTurn(ctx, action) })
	if err != nil && ctx.Err() != nil {
		return r.waitEnded(ctx, "")
	}
	return err
}

// readRun returns the run with its summary. The run may be active.
func (r *Run) readRun(ctx context.Context) (run endedRun, _ error) {
	err := r.read(ctx, func() error {
		found, err := r.describe(ctx)
		run = endedRun{summary: found.Summary}
		return err
	})
	return run, err
}
