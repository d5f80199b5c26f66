package troupe

// This file checks the awaited runs in rounds, after the server has refused await_runs, as at a limit.

import (
	"time"

	"troupe.example/troupe/api"
)

const (
	// Each request that finds a run still active delays the next round by its cost.
	describeCost = 20 * time.Millisecond
	taskCost     = time.Millisecond
	pageCost     = 500 * time.Millisecond

	maxDescribed  = 25 // For more waits of one job, a list of its active runs is cheaper.
	maxRunBackoff = time.Second
)

// poll checks the run of a new wait at once, and then all runs in rounds, one request at a time.
func (m *runMonitor) poll(until time.Time) {
	lastRound, cost := time.Now(), time.Duration(0)
	step := func() (err error) {
		waits := m.runs.waits()
		if len(waits) == 0 {
			return nil
		}
		backoff := maxRunBackoff
		for _, wait := range waits {
			backoff = shorter(backoff, lastRound.Sub(wait.since)/4)
		}
		due := lastRound.Add(longer(longer(cost, backoff), describeCost))
		if time.Now().Before(due) {
			return m.checkNew(waits, due)
		}
		if cost, err = m.checkAll(waits); err == nil {
			lastRound = time.Now()
		}
		return err
	}
	// A round that is longer than the period still ends, so that every run is checked.
	for lastRound.Before(until) && m.awaitWork() {
		if err := m.retry(step); err != nil {
			m.runs.failAll(err)
		}
	}
}

// checkNew gives new waits their first check, and then sleeps until due or the next arrival.
func (m *runMonitor) checkNew(waits []*runWait, due time.Time) error {
	for _, wait := range waits {
		if !wait.checked {
			if _, err := m.check(wait); err != nil {
				return err
			}
		}
	}
	timer := time.NewTimer(time.Until(due))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-m.arrival:
	case <-m.client.ctx.Done():
		return ErrClosed
	}
	return nil
}

// checkAll returns the cost of the round, or the error that has interrupted it.
func (m *runMonitor) checkAll(waits []*runWait) (total time.Duration, _ error) {
	byJob := map[Job][]*runWait{}
	for _, wait := range waits {
		byJob[wait.run.job] = append(byJob[wait.run.job], wait)
	}
	for job, group := range byJob {
		active := map[string]bool{}
		if len(group) > maxDescribed {
			cost, err := m.listActive(job, active)
			if isInterruption(err) { // Otherwise each wait gets the error of its own check.
				return 0, err
			}
			total += cost
		}
		for _, wait := range group {
			if active[wait.run.Name()] {
				wait.checked = true
				continue
			}
			cost, err := m.check(wait)
			if err != nil {
				return 0, err
			}
			total += cost
		}
	}
	return total, nil
}

// listActive adds a job's active runs to active, and returns the cost.
func (m *runMonitor) listActive(job Job, active map[string]bool) (time.Duration, error) {
	request := api.TasksListRunsParams{Job: job.Name, State: api.TasksListRunsParamsStateActive,
		Limit: api.Ptr[int64](1000), SkipHistory: api.Ptr(true)}
	for cost := pageCost; ; cost += pageCost {
		page, err := job.tasks().ListRuns(m.client.ctx, request)
		for _, run := range page.Runs {
			active[run.Run] = true
		}
		if err != nil || page.Next == "" {
			return cost, err
		}
		request.After = page.Next
	}
}

// check finishes the wait unless its run is active. It returns the cost, or an interruption.
func (m *runMonitor) check(wait *runWait) (time.Duration, error) {
	found, err := wait.run.describe(m.client.ctx)
	if isInterruption(err) {
		return 0, err
	}
	if err != nil || found.Summary.State != api.TasksRunFactsStateActive {
		m.runs.finish(wait, endedRun{summary: found.Summary}, err)
		return 0, nil
	}
	wait.checked = true
	return describeCost + taskCost*time.Duration(len(found.Tasks)), nil
}

func longer(a, b time.Duration) time.Duration {
	if a > b {
		return a
	}
	return b
}
