package troupe

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	maxLoad      = 1_000_000_000
	loadInterval = time.Second
)

// loadReading is a worker's load apart from the scheduler's tasks.
type loadReading struct {
	value   int64
	current context.Context // Ends when another value replaces this one, or the drain begins.
	replace context.CancelFunc
}

// loadMeter calls a load function in the background, so that it holds up no task.
type loadMeter struct{ last atomic.Pointer[loadReading] }

func (m *loadMeter) set(ctx context.Context, value int64) {
	if value < 0 {
		value = 0
	} else if value > maxLoad {
		value = maxLoad
	}
	if last := m.last.Load(); last != nil && last.value == value {
		return
	}
	current, replace := context.WithCancel(ctx)
	if last := m.last.Swap(&loadReading{value, current, replace}); last != nil {
		last.replace()
	}
}

// start waits briefly for the first value, so that a busy worker does not register as idle.
func (m *loadMeter) start(ctx context.Context, c *Client, options WorkerOptions) {
	m.set(ctx, options.Load)
	if options.LoadFunc == nil {
		return
	}
	unread, wasRead := context.WithCancel(ctx)
	defer wasRead()
	go func() {
		for isFailing := false; ctx.Err() == nil; sleep(ctx, loadInterval) {
			var value int64
			err := c.protect(func() (err error) { value, err = options.LoadFunc(ctx); return err })
			if err == nil {
				m.set(ctx, value)
			} else if !isFailing && ctx.Err() == nil {
				c.options.Logf("troupe: the worker's load stays %d until its LoadFunc succeeds: %v",
					m.last.Load().value, err)
			}
			isFailing = err != nil
			wasRead()
		}
	}()
	sleep(unread, loadInterval)
}
