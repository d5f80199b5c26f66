package troupe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe.example/troupe/api"
)

// Message is one delivery of a queue's message.
type Message = api.QueuesMessage

// Queue is a work queue. Change its fields before its first use. api.Queues has the other methods.
type Queue struct {
	Name       string
	Component  string        // If it is empty, the client finds the component.
	Visibility time.Duration // For which Consume hides a message at a time; by default 30 s.
	RetryDelay time.Duration // Before a failed message is delivered again; by default 1 s.

	client *Client
}

// Queue returns a work queue. The first put creates it.
func (c *Client) Queue(name string) *Queue {
	return &Queue{name, "", 30 * time.Second, time.Second, c}
}

// Put adds a message and returns its id.
func (q *Queue) Put(ctx context.Context, data []byte) (string, error) {
	ids, err := q.PutMessages(ctx, api.QueuesNewMessage{Data: data})
	if err != nil {
		return "", err
	}
	return ids[0], nil
}

// PutMessages adds up to 500 messages atomically, and returns their ids. After ErrOutcomeUnknown,
// repeat only messages that have a DedupID.
func (q *Queue) PutMessages(ctx context.Context, messages ...api.QueuesNewMessage) ([]string, error) {
	messages = append([]api.QueuesNewMessage(nil), messages...)
	for i := range messages {
		if messages[i].Data == nil {
			messages[i].Data = []byte{} // The request would omit nil.
		}
	}
	result, err := api.Queues{Caller: q.client, Component: q.Component}.Put(ctx,
		api.QueuesPutParams{Queue: q.Name, Messages: messages})
	return result.IDs, err
}

// Consume calls handler for one message after another, also across outages, and keeps the message
// hidden meanwhile. A nil result acknowledges the message, and an error or a panic redelivers it.
//
// The end of ctx drains: the running handler finishes, its outcome is reported, and Consume returns
// nil. The handler's context ends only if the consumer loses the message or the client is closed.
func (q *Queue) Consume(ctx context.Context, handler func(context.Context, Message) error) error {
	if q.Visibility < time.Millisecond || q.RetryDelay < 0 {
		return newError(ErrBadRequest, "Visibility must be at least 1 ms, and RetryDelay not negative")
	}
	// The end of this session returns a message whose delivery the consumer has missed.
	own := q.client.newRenewedSession(false)
	defer own.close()
	c := consumer{*q, own, api.Queues{Caller: own, Component: q.Component},
		"the consumer of the queue " + q.Name}
	// An aborted poll could waste one of a message's deliveries, so the last one may finish.
	polling, cancel := linger(ctx, 2*pollMs*time.Millisecond)
	defer cancel()
	for ctx.Err() == nil {
		var taken api.QueuesTakeResult
		var asked time.Time
		err := c.client.retry(ctx, c.subject, func() (err error) {
			asked = time.Now()
			taken, err = c.queues.Take(polling, api.QueuesTakeParams{Queue: c.Name, WaitMs: pollMs,
				VisibilityMs: api.Ptr(c.Visibility.Milliseconds()), ReleaseWithSession: api.Ptr(true)})
			return err
		})
		if err != nil && ctx.Err() == nil {
			return err
		}
		for _, message := range taken.Messages {
			if err := c.settle(ctx, message, c.handle(ctx, message, asked, handler)); err != nil {
				return err
			}
		}
	}
	return nil
}

type consumer struct {
	Queue
	own     *renewedSession
	queues  api.Queues
	subject string
}

func (c *consumer) handle(ctx context.Context, message Message, asked time.Time,
	handler func(context.Context, Message) error) error {
	ctx, cancel := join(detached{ctx}, c.client.ctx)
	extended := make(chan struct{})
	defer func() { cancel(); <-extended }()
	go func() {
		defer close(extended)
		defer cancel()
		c.keepHidden(ctx, message, asked)
	}()
	return c.client.protect(func() error { return handler(ctx, message) })
}

// keepHidden returns when ctx ends or the message is lost. It also extends the visibility as soon as
// the session is lost, which moves the message to a new session.
func (c *consumer) keepHidden(ctx context.Context, message Message, hiddenAt time.Time) {
	for holder := c.own.last.Load(); sleep(ctx, shorter(checkInterval, c.Visibility/6)); {
		if holder.Err() == nil && since(hiddenAt) < c.Visibility/3 {
			continue
		}
		sent := time.Now()
		err := c.queues.Extend(ctx, api.QueuesExtendParams{Queue: c.Name, Receipt: message.Receipt,
			VisibilityMs: api.Ptr(c.Visibility.Milliseconds())})
		if err == nil {
			holder, hiddenAt = c.own.last.Load(), sent
		} else if isAny(err, ErrFenced, ErrNoNode, ErrAuthFailed, ErrNoAuth) {
			return
		}
	}
}

// settle reports the handler's outcome. A drain waits one session timeout for an outage to end.
func (c *consumer) settle(ctx context.Context, message Message, failure error) error {
	ctx, cancel := linger(ctx, c.client.options.SessionTimeout)
	defer cancel()
	if failure != nil {
		c.client.options.Logf("troupe: the handler of message %s has failed: %v", message.ID, failure)
	}
	err := c.client.retry(ctx, c.subject, func() (err error) {
		if failure == nil {
			_, err = c.queues.Ack(ctx, api.QueuesAckParams{Queue: c.Name, Receipt: message.Receipt})
		} else {
			_, err = c.queues.Nack(ctx, api.QueuesNackParams{Queue: c.Name, Receipt: message.Receipt,
				DelayMs: api.Ptr(c.RetryDelay.Milliseconds()), Reason: errorText(failure)})
		}
		return err
	})
	if errors.Is(err, ErrFenced) {
		c.client.options.Logf("troupe: the queue %s may deliver message %s again: %v", c.Name, message.ID, err)
		return nil
	} else if err != nil && ctx.Err() != nil {
		return newError(ErrOutcomeUnknown, "%s has stopped in an outage, so message %s may be "+
			"delivered again: %v", c.subject, message.ID, err)
	}
	return err
}

// errorText shortens an error's text to at most 1,000 bytes.
func errorText(err error) string { return fmt.Sprintf("%.250s", err.Error()) }
