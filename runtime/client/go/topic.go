package troupe

import (
	"context"
	"fmt"
	"os"

	"troupe.example/troupe/api"
)

// Topic is an ordered log with consumer groups. api.Topics has the other methods.
type Topic struct {
	Name      string
	Component string // If it is empty, the server finds the component.

	client *Client
}

// Record is a message of a topic.
type Record struct {
	Offset int64
	Data   []byte
	TimeMs int64  // The time of the publish, in milliseconds since the Unix epoch.
	Token  uint64 // The consumer's fencing token, which grows with each join.
}

// TopicConsumerOptions configure Topic.Consume.
type TopicConsumerOptions struct {
	Name       string // Appears in the topic's stats; by default the host and the process id.
	FromLatest bool   // A new group begins after the newest message, instead of at the oldest.
	Takeover   bool   // Fence the group's active consumer, instead of waiting for it to leave.
	SkipMissed bool   // Log a warning and continue, instead of returning ErrMessagesMissed.
}

// Topic returns a topic. It sends no request.
func (c *Client) Topic(name string) *Topic { return &Topic{Name: name, client: c} }

// Publish appends a message and returns its offset. The client's retries never append it twice.
// The offset is -1 if the server no longer has it for a retry.
func (t *Topic) Publish(ctx context.Context, data []byte) (int64, error) {
	result, err := t.PublishMessages(ctx, api.TopicsNewMessage{Data: data})
	if err != nil {
		return 0, err
	}
	return result.Offsets[0], nil
}

// PublishMessages appends messages atomically. The result has their Offsets, and counts the Duplicates
// that the topic has dropped because of their DedupID. A duplicate has the offset of the first message.
// If the server no longer has the result for a retry, the Offsets and that count are -1.
func (t *Topic) PublishMessages(ctx context.Context, messages ...api.TopicsNewMessage) (api.TopicsPublishResult, error) {
	if len(messages) == 0 {
		return api.TopicsPublishResult{}, nil
	}
	messages = append([]api.TopicsNewMessage(nil), messages...)
	lost := make([]int64, len(messages))
	for i := range messages {
		if lost[i] = -1; messages[i].Data == nil {
			messages[i].Data = []byte{} // The request would omit nil.
		}
	}
	result, err := t.calls(t.client).Publish(ctx, api.TopicsPublishParams{Topic: t.Name, Messages: messages})
	if isResultGone(err) {
		t.client.options.Logf("troupe: the publish to the topic %s has succeeded, but its offset is "+
			"lost; raise max_retry_bytes of tree.znode", t.Name)
		return api.TopicsPublishResult{Offsets: lost, Duplicates: -1}, nil
	}
	return result, err
}

// Consume waits until it is the group's active consumer, and then calls handler for each message,
// in order and in the calling goroutine. A nil result commits the message, within 100 ms. After an error
// or a panic, Consume returns that error, and the group's next consumer begins with the same message.
//
// After a lost session or a restore, the consumer joins again and continues at the group's cursor.
// It returns ErrFenced if another client takes the group over or moves the cursor.
//
// The end of ctx drains: the running handler finishes, its message is committed, and Consume
// returns nil. A handler's context ends only if the client is closed.
func (t *Topic) Consume(ctx context.Context, group string, options TopicConsumerOptions,
	handler func(context.Context, Record) error) error {
	options.Name = orDefault(options.Name, fmt.Sprint(hostName(), "-", os.Getpid()))
	c := &topicConsumer{topic: *t, group: group, options: options, own: t.client.newRenewedSession(false),
		batch: batchLimit{maxFetch, maxFetch, batchTarget}}
	defer c.close()
	return c.run(ctx, handler)
}

func (t *Topic) calls(caller api.Caller) api.Topics {
	return api.Topics{Caller: caller, Component: t.Component}
}
