package troupe

import (
	"context"
	"strings"
	"sync"
	"time"

	"troupe.example/troupe/api"
)

const (
	// Each request that finds a run still active delays the next round by its cost.
	describeCost = 20 * time.Millisecond
	taskCost     = time.Millisecond
	pageCost     = 500 * time.Millisecond

	maxDescribed  = 25 // For more waiters of one job, a list of its active runs is cheaper.
	maxRunBackoff = time.Second
)

type runWaiter struct {
	run     *Run
	checked bool          // Only the monitor's goroutine uses it.
	done    chan struct{} // Closed once ended or err is set.
	ended   api.TasksDescribeRunResult
	err     error
}

// runMonitor waits for the ends of runs, with one request at a time for all waiters of a client. It
// checks a new waiter's run at once, and then all runs in rounds.
type runMonitor struct {
	client  *Client
	mutex   sync.Mutex
	waiters map[*runWaiter]bool // Nil while poll does not run.
	newest  time.Time           // The last arrival of a waiter.
	arrival chan struct{}
}

func newRunMonitor(client *Client) *runMonitor {
	return &runMonitor{client: client, arrival: make(chan struct{}, 1)}
}

func (m *runMonitor) wait(ctx context.Context, run *Run) (api.TasksDescribeRunResult, error) {
	waiter := &runWaiter{run: run, done: make(chan struct{})}
	m.mutex.Lock()
	if m.waiters == nil {
		m.waiters = map[*runWaiter]bool{}
		go m.poll()
	}
	m.waiters[waiter], m.newest = true, time.Now()
	m.mutex.Unlock()
	select {
	case m.arrival <- struct{}{}:
	default:
	}
	select {
	case <-waiter.done:
	case <-ctx.Done():
		m.finish(waiter, api.TasksDescribeRunResult{}, run.waitEnded(ctx))
	case <-m.client.ctx.Done():
		m.finish(waiter, api.TasksDescribeRunResult{}, ErrClosed)
	}
	return waiter.ended, waiter.err
}

// finish sets a waiter's outcome, unless it has one.
func (m *runMonitor) finish(waiter *runWaiter, ended api.TasksDescribeRunResult, err error) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.waiters[waiter] {
		delete(m.waiters, waiter)
		waiter.ended, waiter.err = ended, err
		close(waiter.done)
	}
}

// pending returns the waiters and the last arrival. Without waiters, poll must end.
func (m *runMonitor) pending() (waiters []*runWaiter, newest time.Time) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for waiter := range m.waiters {
		waiters = append(waiters, waiter)
	}
	if waiters == nil {
		m.waiters = nil
	}
	return waiters, m.newest
}

func (m *runMonitor) poll() {
	lastRound, cost := time.Now(), time.Duration(0)
	var waiters []*runWaiter
	step := func() (err error) {
		var newest time.Time
		if waiters, newest = m.pending(); waiters == nil {
			return nil
		}
		backoff := shorter(lastRound.Sub(newest)/4, maxRunBackoff)
		due := lastRound.Add(longer(longer(cost, backoff), describeCost))
		if time.Now().Before(due) {
			return m.checkNew(waiters, due)
		}
		if cost, err = m.checkAll(waiters); err == nil {
			lastRound = time.Now()
		}
		return err
	}
	for {
		if err := m.client.retry(m.client.ctx, "the wait for runs", step); err != nil {
			for _, waiter := range waiters {
				m.finish(waiter, api.TasksDescribeRunResult{}, err)
			}
		} else if waiters == nil {
			return
		}
	}
}

// checkNew gives new waiters their first check, and then sleeps until due or the next arrival.
func (m *runMonitor) checkNew(waiters []*runWaiter, due time.Time) error {
	for _, waiter := range waiters {
		if !waiter.checked {
			if _, err := m.check(waiter); err != nil {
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
func (m *runMonitor) checkAll(waiters []*runWaiter) (total time.Duration, _ error) {
	byJob := map[Job][]*runWaiter{}
	for _, waiter := range waiters {
		byJob[waiter.run.job] = append(byJob[waiter.run.job], waiter)
	}
	for job, group := range byJob {
		active := map[string]bool{}
		if len(group) > maxDescribed {
			cost, err := m.listActive(job, active)
			if isInterruption(err) { // Otherwise each waiter gets the error of its own check.
				return 0, err
			}
			total += cost
		}
		for _, waiter := range group {
			if active[waiter.run.Name()] {
				waiter.checked = true
				continue
			}
			cost, err := m.check(waiter)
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
		Limit: api.Ptr[int64](1000)}
	for cost := pageCost; ; cost += pageCost {
		page, err := job.tasks().ListRuns(m.client.ctx, request)
		for _, run := range page.Runs {
			active[run.Run] = true
		}
		// From "/h/" on, the pages are the history.
		if err != nil || page.Next == "" || strings.Contains(page.Next, "/h/") {
			return cost, err
		}
		request.After = page.Next
	}
}

// check finishes the waiter unless its run is active. It returns the cost, or an interruption.
func (m *runMonitor) check(waiter *runWaiter) (time.Duration, error) {
	found, err := waiter.run.describe(m.client.ctx)
	if isInterruption(err) {
		return 0, err
	}
	if err != nil || found.Summary.State != api.TasksRunFactsStateActive {
		m.finish(waiter, found, err)
		return 0, nil
	}
	waiter.checked = true
	return describeCost + taskCost*time.Duration(len(found.Tasks)), nil
}

func longer(a, b time.Duration) time.Duration {
	if a > b {
		return a
	}
	return b
}
