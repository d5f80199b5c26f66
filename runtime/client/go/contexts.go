package troupe

import (
	"context"
	"time"
)

// checkedContext calls check before it reports its state. A process that wakes from a pause thus
// sees the end of its session at once, before any timer has fired.
type checkedContext struct {
	context.Context
	check func()
}

func (c *checkedContext) Done() <-chan struct{} { c.check(); return c.Context.Done() }
func (c *checkedContext) Err() error            { c.check(); return c.Context.Err() }

// join returns a child of parent that also ends with other.
func join(parent, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	go func() {
		select {
		case <-other.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return &checkedContext{ctx, func() {
		if other.Err() != nil {
			cancel()
		}
	}}, cancel
}

// detached keeps the values of a context, but not its end.
type detached struct{ context.Context }

func (detached) Deadline() (time.Time, bool) { return time.Time{}, false }
func (detached) Done() <-chan struct{}       { return nil }
func (detached) Err() error                  { return nil }

// linger returns a context that ends grace after parent, and not before grace from now.
func linger(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(detached{parent})
	go func() {
		defer cancel()
		select {
		case <-parent.Done():
			sleep(ctx, grace)
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

type idleKey struct{}

// idling marks the waiting calls of ctx as polls, which may wait long, but return when until ends.
func idling(ctx, until context.Context) context.Context {
	return context.WithValue(ctx, idleKey{}, until)
}

// sleep returns false if ctx has ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// since also counts the time for which the machine was suspended, which the monotonic clock omits.
// A step of the wall clock can only make the result too large.
func since(start time.Time) time.Duration {
	monotonic, wall := time.Since(start), time.Since(start.Round(0))
	if wall > monotonic {
		return wall
	}
	return monotonic
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
