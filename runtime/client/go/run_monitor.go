package troupe

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

// After a server has refused await_runs, the monitor polls for this long before it tries again.
const pollingPeriod = 30 * time.Second

// errUnknownWaiter means that the leader has changed, or has forgotten an idle client.
var errUnknownWaiter = errors.New("the leader does not know the awaited runs")

// runMonitor waits on one scheduler for the runs of all handles of a client. One call waits for an
// end, and a second one adds runs meanwhile. Its goroutine ends with the client.
type runMonitor struct {
	client  *Client
	tasks   api.Tasks
	name    string
	runs    *awaitedRuns
	started sync.Once
	arrival chan struct{}
	outage  atomic.Pointer[error] // Nil while a member answers.
}

func (c *Client) monitor(component string) *runMonitor {
	found, ok := c.monitors.Load(component)
	if !ok {
		found, _ = c.monitors.LoadOrStore(component, &runMonitor{client: c, name: randomID(),
			tasks: api.Tasks{Caller: repeatable{c}, Component: component}, runs: newAwaitedRuns(),
			arrival: make(chan struct{}, 1)})
	}
	return found.(*runMonitor)
}

// begin returns a wait, which the caller finishes if it loses interest.
func (m *runMonitor) begin(run *Run, waitingTask string) *runWait {
	wait := m.runs.begin(run, waitingTask)
	m.started.Do(func() { go m.serve() })
	select {
	case m.arrival <- struct{}{}:
	default:
	}
	return wait
}

// awaitWork returns once there is a wait, or with false once the client is closed.
func (m *runMonitor) awaitWork() bool {
	for m.runs.isEmpty() && m.client.ctx.Err() == nil {
		select {
		case <-m.arrival:
		case <-m.client.ctx.Done():
		}
	}
	return m.client.ctx.Err() == nil
}

func (m *runMonitor) serve() {
	for m.awaitWork() {
		err := m.retry(m.reset)
		if err == nil {
			err = m.follow()
		}
		switch {
		case err == nil || errors.Is(err, errUnknownWaiter):
		case errors.Is(err, ErrMaxOutage):
			m.runs.failAll(err)
		case isInterruption(err):
			m.outage.Store(&err)
			sleep(m.client.ctx, jitter(maxBackoff))
		default: // For example, a limit has refused the wait. Polling gives each wait its own error.
			m.poll(time.Now().Add(pollingPeriod))
		}
	}
}

// retry repeats action through an outage, which it records for the errors of waits that time out.
func (m *runMonitor) retry(action func() error) error {
	return m.client.retry(m.client.ctx, "the wait for runs", func() error {
		err := action()
		if isInterruption(err) {
			m.outage.Store(&err)
		} else {
			m.outage.Store(nil)
		}
		return err
	})
}

func (m *runMonitor) reset() error {
	if m.runs.isEmpty() { // All waits have ended during an outage.
		return errUnknownWaiter
	}
	return m.send(m.client.ctx, m.runs.resetCall())
}

// follow makes waiting calls until a call fails, after which the server's copy of the runs is unknown.
func (m *runMonitor) follow() error {
	ctx, cancel := context.WithCancel(m.client.ctx)
	defer cancel()
	// Each channel has room for its one call, so no goroutine outlives that call.
	waited, added := make(chan error, 1), make(chan error, 1)
	limit := shorter(idleWait, m.client.transport.timeout)
	for isWaiting, isAdding := false, false; ; {
		if !isWaiting && !m.runs.isEmpty() {
			isWaiting = true
			go func(call api.TasksAwaitRunsParams) { waited <- m.send(ctx, call) }(m.runs.waitingCall(limit))
		}
		if isWaiting && !isAdding {
			if call, isDue := m.runs.addingCall(); isDue {
				isAdding = true
				go func() { added <- m.send(ctx, call) }()
			}
		}
		var err error
		select {
		case err = <-waited:
			isWaiting = false
		case err = <-added:
			isAdding = false
		case <-m.arrival:
		case <-ctx.Done():
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (m *runMonitor) send(ctx context.Context, call api.TasksAwaitRunsParams) error {
	call.Waiter = m.name
	reply, err := m.tasks.AwaitRuns(ctx, call)
	if err != nil {
		return err
	} else if reply.UnknownWaiter {
		return errUnknownWaiter
	}
	m.runs.replied(*call.Serial, reply.Ended)
	return nil
}
