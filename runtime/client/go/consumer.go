package troupe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe.example/troupe/api"
)

const maxMessageDelay = 10 * 365 * 24 * time.Hour // The server's limit.

// consumer carries out the steps of holdings. The goroutine of Consume starts the handlers. Three
// others take, acknowledge and extend messages, so that neither a handler nor a waiting take delays
// an ack or an extension.
type consumer struct {
	Queue
	handler func(context.Context, Message) error
	subject string
	own     *renewedSession // Its end returns a message whose delivery the consumer has missed.
	ctx     context.Context // Ends when the consumer drains or fails.
	stop    context.CancelFunc

	mutex    sync.Mutex // Guards the following fields, and all deliveries.
	holdings holdings
	changed  chan struct{} // The next change closes it. Nil while no goroutine waits.
	failure  error         // The first one, which Consume returns.
}

func (c *consumer) run(parent context.Context) error {
	c.ctx, c.stop = context.WithCancel(parent)
	extending, stopExtending := context.WithCancel(detached{parent})
	var goroutines sync.WaitGroup
	spawn := func(work func()) {
		goroutines.Add(1)
		go func() { defer goroutines.Done(); work() }()
	}
	defer func() {
		c.change(func(h *holdings) { h.advance(abandoned) })
		c.stop()
		stopExtending()
		goroutines.Wait()
		c.own.close()
	}()
	spawn(c.supply)
	spawn(c.acknowledge)
	spawn(func() { c.keepHidden(extending) })
	for {
		var d *delivery
		var ctx context.Context
		if !c.when(func(h *holdings) bool {
			if d = h.start(); d != nil {
				ctx, d.cancel = join(detached{parent}, c.client.ctx)
			}
			return d != nil
		}, nil) {
			return c.failure // No message and no call is left, so nothing changes it.
		}
		if c.Concurrency > 1 {
			spawn(func() { c.handle(ctx, d) })
		} else {
			c.handle(ctx, d)
		}
	}
}

// when repeats step after each change until it succeeds, and returns false after the consumer's
// end. Unless delay is nil, it shortens the wait for a change.
func (c *consumer) when(step func(*holdings) bool, delay func(*holdings) time.Duration) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for h := &c.holdings; ; {
		if c.ctx.Err() != nil {
			h.advance(draining)
		}
		if isDone := h.isDone(); isDone || step(h) {
			c.notify()
			return !isDone
		}
		if c.changed == nil {
			c.changed = make(chan struct{})
		}
		changed, timeout := c.changed, checkInterval
		if delay != nil {
			timeout = shorter(delay(h), timeout)
		}
		c.mutex.Unlock()
		timer := time.NewTimer(timeout)
		select {
		case <-changed:
		case <-timer.C:
		}
		timer.Stop()
		c.mutex.Lock()
	}
}

func (c *consumer) change(action func(*holdings)) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	action(&c.holdings)
	c.notify()
}

func (c *consumer) notify() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// fail lets the running handlers finish, and then makes Consume return err.
func (c *consumer) fail(err error) {
	c.change(func(h *holdings) {
		h.advance(aborting)
		if c.failure == nil {
			c.failure = err
		}
	})
	c.stop()
}

func (c *consumer) calls(caller api.Caller) api.Queues {
	return api.Queues{Caller: caller, Component: c.Component}
}

func (c *consumer) handle(ctx context.Context, d *delivery) {
	needsAck := false // It stays false if the handler calls runtime.Goexit.
	defer c.change(func(h *holdings) { h.end(d, needsAck) })
	defer d.cancel()
	failure := c.client.protect(func() error { return c.handler(ctx, d.Message) })
	if needsAck = failure == nil; needsAck {
		return
	}
	c.change(func(*holdings) { d.needsExtension = false })
	c.reportFailure(d, failure)
}

func (c *consumer) reportFailure(d *delivery, failure error) {
	logf, later := c.client.options.Logf, retryLaterError{}
	isFinal := isPermanent(failure)
	isPostponed := !isFinal && errors.As(failure, &later)
	nack := api.QueuesNackParams{Queue: c.Name, Receipt: d.Receipt, Reason: errorText(failure)}
	if c.RetryDelay != Backoff { // Without a delay, the server backs off.
		nack.DelayMs = api.Ptr(c.RetryDelay.Milliseconds())
	}
	if isPostponed {
		nack.DelayMs = api.Ptr(millisecondsUp(shorter(later.delay, maxMessageDelay)))
	} else {
		logf("troupe: the handler of message %s has failed: %v", d.ID, failure)
	}
	if isFinal {
		nack.Permanent = api.Ptr(true)
	}
	c.report([]*delivery{d}, func(ctx context.Context) ([]string, error) {
		result, err := c.calls(c.own).Nack(ctx, nack)
		switch {
		case errors.Is(err, ErrFenced):
			return []string{d.Receipt}, nil
		case err == nil && isPostponed && result.Dead:
			logf("troupe: message %s is a dead letter in spite of RetryLater, because it has reached the "+
				"queue's max_deliveries", d.ID)
		}
		return nil, err
	})
}

func (c *consumer) acknowledge() {
	var acks []*delivery
	begin := func(h *holdings) bool { acks = h.beginAcks(); return acks != nil }
	for c.when(begin, (*holdings).ackDelay) {
		c.report(acks, func(ctx context.Context) ([]string, error) {
			result, err := c.calls(c.own).Ack(ctx, api.QueuesAckParams{Queue: c.Name, Receipts: receipts(acks)})
			return result.Stale, err
		})
		c.change(func(h *holdings) { h.endReturn(acks) })
	}
}

// report sends the outcome of handlers with call, which returns the stale receipts. A drain waits
// one session timeout for an outage to end.
func (c *consumer) report(deliveries []*delivery, call func(context.Context) ([]string, error)) {
	ctx, cancel := linger(c.ctx, c.client.options.SessionTimeout)
	defer cancel()
	var stale []string
	err := c.client.retry(ctx, c.subject, func() (err error) {
		stale, err = call(ctx)
		return err
	})
	if err == nil {
		c.warnOfStale(deliveries, stale)
	} else if ctx.Err() == nil {
		c.fail(err)
	} else {
		c.fail(newError(ErrOutcomeUnknown, "%s has stopped in an outage, so its last messages, from %s "+
			"on, may be delivered again: %v", c.subject, deliveries[0].ID, err))
	}
}

func (c *consumer) warnOfStale(deliveries []*delivery, stale []string) {
	for _, d := range withReceipts(deliveries, stale) {
		c.client.options.Logf("troupe: %s had lost message %s when its handler ended; the queue may "+
			"deliver it again", c.subject, d.ID)
	}
}

func (c *consumer) supply() {
	var request supplyRequest
	next := func(h *holdings) (isDue bool) { request, isDue = h.nextRequest(); return isDue }
	for c.when(next, nil) {
		if request.take != nil {
			c.take(request.take)
		} else if request.release != nil {
			if request.isStalled {
				c.client.options.Logf("troupe: %s returns %d prefetched messages, because no handler has ended for %v",
					c.subject, len(request.release), maxStall)
			}
			c.release(request.release)
		} else if err := c.client.retry(c.ctx, c.subject, func() error {
			return c.extend(c.ctx, request.extend) // The consumer needs it, so MaxOutage applies.
		}); err != nil && c.ctx.Err() == nil {
			c.fail(err)
		}
	}
}

func (c *consumer) take(request *takeRequest) {
	params := api.QueuesTakeParams{Queue: c.Name, Max: api.Ptr(int64(request.count)), Acks: receipts(request.acks),
		VisibilityMs: api.Ptr(c.Visibility.Milliseconds()), ReleaseWithSession: api.Ptr(true)}
	if request.waits {
		params.WaitMs = pollMs
	}
	// An aborted take could waste deliveries and hide the outcome of acks, so the last one may finish.
	grace := 2 * pollMs * time.Millisecond
	if len(request.acks) > 0 {
		grace = c.client.options.SessionTimeout
	}
	ctx, cancel := linger(c.ctx, grace)
	defer cancel()
	var deliveries []*delivery
	err := c.client.retry(c.ctx, c.subject, func() error {
		session, err := c.own.get(ctx)
		if err != nil {
			return err
		} else if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		sent := time.Now()
		taken, err := c.calls(session).Take(idling(ctx, c.ctx), params)
		if isInterruption(err) {
			c.change(func(h *holdings) { h.batch.failed(); *params.Max = int64(h.batch.count) })
		}
		c.warnOfStale(request.acks, taken.Stale)
		for _, message := range taken.Messages {
			deliveries = append(deliveries,
				&delivery{Message: message, session: session, confirmed: sent, needsExtension: true})
		}
		return err
	})
	if err == nil {
		c.change(func(h *holdings) { h.endTake(deliveries) })
		return
	}
	// The cause, such as a full quota, may not concern the acks. The next take has none.
	var problem *Error
	wereAcksRefused := len(request.acks) > 0 && errors.As(err, &problem) && problem.Status != 0
	if !wereAcksRefused && c.ctx.Err() == nil {
		c.fail(err)
	}
	c.change(func(h *holdings) { h.failTake(wereAcksRefused) })
}

// release waits for no outage, because the server also takes the messages back by itself.
func (c *consumer) release(deliveries []*delivery) {
	defer c.change(func(h *holdings) { h.endReturn(deliveries) })
	err := c.calls(c.own).Release(detached{c.ctx}, api.QueuesReleaseParams{Queue: c.Name, Receipts: receipts(deliveries)})
	if err != nil {
		c.client.options.Logf("troupe: %s cannot return %d prefetched messages, so their deliveries "+
			"count: %v", c.subject, len(deliveries), err)
	}
}

func (c *consumer) keepHidden(ctx context.Context) {
	for sleep(ctx, shorter(checkInterval, c.Visibility/6)) {
		c.mutex.Lock()
		due := c.holdings.dueForExtension()
		c.mutex.Unlock()
		if err := c.extend(ctx, due); isAny(err, ErrNoNode, ErrAuthFailed, ErrNoAuth) {
			c.lose(due, err)
		}
	}
}

func (c *consumer) extend(ctx context.Context, deliveries []*delivery) error {
	for len(deliveries) > 0 {
		session, err := c.own.get(ctx)
		if err != nil {
			return err
		}
		batch, sent := firstBatch(deliveries), time.Now()
		result, err := c.calls(session).ExtendMany(ctx, api.QueuesExtendManyParams{Queue: c.Name,
			Receipts: receipts(batch), VisibilityMs: api.Ptr(c.Visibility.Milliseconds())})
		if err != nil {
			return err
		}
		c.lose(withReceipts(batch, result.Stale), "the queue has taken it back")
		c.change(func(*holdings) {
			for _, d := range batch {
				d.session, d.confirmed = session, sent
			}
		})
		deliveries = deliveries[len(batch):]
	}
	return nil
}

func (c *consumer) lose(deliveries []*delivery, cause any) {
	for _, d := range deliveries {
		wasWaiting := false
		c.change(func(h *holdings) {
			if wasWaiting = h.lose(d); d.cancel != nil {
				d.cancel()
			}
		})
		if wasWaiting {
			c.client.options.Logf("troupe: %s skips the prefetched message %s: %v", c.subject, d.ID, cause)
		}
	}
}

// receipts returns nil for no deliveries, which a request omits.
func receipts(deliveries []*delivery) (all []string) {
	for _, d := range deliveries {
		all = append(all, d.Receipt)
	}
	return all
}

func withReceipts(deliveries []*delivery, wanted []string) (found []*delivery) {
	for _, receipt := range wanted {
		for _, d := range deliveries {
			if d.Receipt == receipt {
				found = append(found, d)
			}
		}
	}
	return found
}

// errorText shortens an error's text to at most 1,000 bytes.
func errorText(err error) string { return fmt.Sprintf("%.250s", err.Error()) }
