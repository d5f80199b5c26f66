package troupe

import (
	"context"
	"sync/atomic"
)

// handlerContext ends with its parent. It can also have a pending end, which takes effect only when
// the handler looks at the context or waits for it. The worker thus knows whether that end may have
// made the handler return early.
type handlerContext struct {
	context.Context
	cancel    context.CancelFunc
	done      chan struct{} // Only serve sends to it, and closes it.
	requests  chan bool
	stored    chan struct{} // Answers each request.
	isPending atomic.Bool   // Only serve changes it, so it stays true once the offer is taken.
}

// newHandlerContext starts a goroutine, which ends with parent. Once lost is closed, the pending end
// cannot be retracted.
func newHandlerContext(parent context.Context, lost <-chan struct{}) *handlerContext {
	c := &handlerContext{done: make(chan struct{}), requests: make(chan bool), stored: make(chan struct{})}
	c.Context, c.cancel = context.WithCancel(parent)
	go c.serve(lost)
	return c
}

// serve offers a pending end as a value on done, because a closed channel hides its receivers.
func (c *handlerContext) serve(lost <-chan struct{}) {
	defer close(c.done)
	defer c.cancel()
	for isLost := false; ; {
		var offer chan struct{}
		if c.isPending.Load() {
			offer = c.done
		}
		select {
		case isPending := <-c.requests:
			c.isPending.Store(isPending || isLost)
			c.stored <- struct{}{}
		case <-lost:
			lost, isLost = nil, true
			c.isPending.Store(true)
		case offer <- struct{}{}:
			return
		case <-c.Context.Done():
			return
		}
	}
}

// setPending begins or retracts a pending end. It reports whether the context has really ended.
func (c *handlerContext) setPending(isPending bool) bool {
	select {
	case c.requests <- isPending:
		<-c.stored
	case <-c.Context.Done():
	}
	return c.Context.Err() != nil
}

func (c *handlerContext) Done() <-chan struct{} { return c.done }

func (c *handlerContext) Err() error {
	if c.isPending.Load() {
		c.cancel()
	}
	err := c.Context.Err()
	if err != nil {
		for range c.done { // Done must be closed before Err has a result.
		}
	}
	return err
}

// Value counts as a look if it returns the inner context, which context.Cause reads directly.
func (c *handlerContext) Value(key any) any {
	value := c.Context.Value(key)
	if _, isContext := value.(context.Context); isContext {
		_ = c.Err()
	}
	return value
}
