package troupe

import (
	"context"
	"time"

	"troupe.example/troupe/api"
)

// Message is one delivery of a queue's message.
type Message = api.QueuesMessage

// Backoff is the default RetryDelay: one second after a message's first delivery, and twice as long
// after each further one, with jitter, up to five minutes. Every other value is a fixed delay.
const Backoff = time.Second + time.Nanosecond

// Queue is a work queue. Change its fields before its first use. api.Queues has the other methods.
type Queue struct {
	Name       string
	Component  string        // If it is empty, the server finds the component.
	Visibility time.Duration // For which Consume hides a message at a time; by default 30 s.
	RetryDelay time.Duration // Before a failed message is delivered again; by default Backoff.

	Concurrency int // The number of handlers that Consume runs at once; by default 1.
	Prefetch    int // The number of further messages that may wait for a handler; by default 0.

	client *Client
}

// Queue returns a work queue. The first put creates it.
func (c *Client) Queue(name string) *Queue {
	return &Queue{Name: name, Visibility: 30 * time.Second, RetryDelay: Backoff, Concurrency: 1, client: c}
}

// Put adds a message and returns its id, which is empty if the server no longer has it for a retry.
func (q *Queue) Put(ctx context.Context, data []byte) (string, error) {
	result, err := q.PutMessages(ctx, api.QueuesNewMessage{Data: data})
	if err != nil {
		return "", err
	}
	return result.IDs[0], nil
}

// PutMessages adds up to 500 messages atomically. The result has their IDs, and counts the Duplicates
// that the queue has dropped because of their DedupID. If the server no longer has the result for a
// retry, the IDs are empty and that count is -1.
//
// After ErrOutcomeUnknown, repeat only messages that have a DedupID.
func (q *Queue) PutMessages(ctx context.Context, messages ...api.QueuesNewMessage) (api.QueuesPutResult, error) {
	messages = append([]api.QueuesNewMessage(nil), messages...)
	for i, message := range messages {
		if message.TTLMs != nil && *message.TTLMs == 0 {
			return api.QueuesPutResult{}, newError(ErrBadRequest, "message %d has a TTLMs of 0, which would "+
				"never expire; pass at least 1, or nil for no limit", i)
		}
		if message.Data == nil {
			messages[i].Data = []byte{} // The request would omit nil.
		}
	}
	result, err := api.Queues{Caller: q.client, Component: q.Component}.Put(ctx,
		api.QueuesPutParams{Queue: q.Name, Messages: messages})
	if isResultGone(err) {
		q.client.options.Logf("troupe: the put to the queue %s has succeeded, but its ids are lost; "+
			"raise max_retry_bytes of tree.znode", q.Name)
		return api.QueuesPutResult{IDs: make([]string, len(messages)), Duplicates: -1}, nil
	}
	return result, err
}

// Consume calls handler for each message, also across outages, and keeps the message hidden
// meanwhile. A nil result acknowledges the message, and an error or a panic redelivers it. With a
// Concurrency of 1, the handler runs in the calling goroutine. RetryLater sets the delay of one
// redelivery, and Permanent makes a dead letter.
//
// The end of ctx drains: prefetched messages go back to the queue, the running handlers finish,
// their outcomes are reported, and Consume returns nil. A handler's context ends only if the
// consumer loses the message or the client is closed.
func (q *Queue) Consume(ctx context.Context, handler func(context.Context, Message) error) error {
	if q.Visibility < time.Millisecond || q.RetryDelay < 0 {
		return newError(ErrBadRequest, "Visibility must be at least 1 ms, and RetryDelay not negative")
	}
	if q.Concurrency < 1 || q.Prefetch < 0 {
		return newError(ErrBadRequest, "Concurrency must be at least 1, and Prefetch not negative")
	}
	c := &consumer{Queue: *q, handler: handler, subject: "the consumer of the queue " + q.Name,
		own: q.client.newRenewedSession(false), holdings: newHoldings(*q)}
	return c.run(ctx)
}
