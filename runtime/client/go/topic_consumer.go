package troupe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe.example/troupe/api"
)

const (
	maxFetch       = 100
	commitInterval = 100 * time.Millisecond
)

// topicConsumer is the state of one call of Topic.Consume. The Python and Java libraries have the
// same rules.
type topicConsumer struct {
	topic   Topic
	group   string
	options TopicConsumerOptions
	own     *renewedSession
	batch   batchLimit

	joined    *Session // The session of token. Nil while the consumer is a standby.
	token     uint64
	fetched   []api.TopicsMessage
	position  int64     // The first message that is neither handled nor skipped.
	committed int64     // A commit is due while this is below position.
	commitAt  time.Time // Handled messages wait for their commit until then, at the latest.
}

func (c *topicConsumer) String() string {
	return fmt.Sprintf("the consumer of the group %s of the topic %s", c.group, c.topic.Name)
}

func (c *topicConsumer) run(ctx context.Context, handler func(context.Context, Record) error) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer func() {
		stop() // The last commit waits for an outage only as long as a drain does.
		if last := c.commit(ctx); err == nil {
			err = last
		} else if last != nil {
			c.warn("could not commit: %v", last)
		}
	}()
	for err == nil && ctx.Err() == nil {
		hasWork := c.joined != nil && c.joined.Err() == nil && len(c.fetched) > 0
		if c.position == c.committed {
			c.commitAt = time.Now().Add(commitInterval)
		}
		if c.joined != nil && c.position != c.committed && (!hasWork || !time.Now().Before(c.commitAt)) {
			err = c.commit(ctx)
		} else if hasWork {
			err = c.handleNext(ctx, handler)
		} else if err = c.topic.client.retry(ctx, c.String(), func() error { return c.poll(ctx) }); ctx.Err() != nil {
			return nil
		}
	}
	return err
}

// close ends the consumer's sessions, which lets a standby become active.
func (c *topicConsumer) close() {
	if c.joined != nil && c.joined != c.own.last.Load() {
		c.joined.close()
	}
	c.own.close()
}

// handleNext commits the earlier messages beside a slow handler.
func (c *topicConsumer) handleNext(parent context.Context, handler func(context.Context, Record) error) (err error) {
	ctx, cancel := join(detached{parent}, c.topic.client.ctx)
	defer cancel()
	next, isHandled := c.fetched[0], false
	record := Record{Offset: next.Offset, Data: next.Data, TimeMs: next.TimeMs, Token: c.token}
	committing, stopCommitting := context.WithCancel(parent)
	defer stopCommitting()
	committed := make(chan error, 1)
	timer := time.AfterFunc(time.Until(c.commitAt), func() { committed <- c.commit(committing) })
	defer func() { // Also if the handler calls runtime.Goexit.
		if !isHandled {
			stopCommitting()
		}
		if !timer.Stop() {
			if failure := <-committed; err == nil {
				err = failure
			}
		}
		if isHandled {
			c.fetched, c.position = c.fetched[1:], next.Offset+1
		}
	}()
	err = c.topic.client.protect(func() error { return handler(ctx, record) })
	isHandled = err == nil
	return err
}

// poll makes the next call on the way to a message.
func (c *topicConsumer) poll(ctx context.Context) error {
	if c.joined == nil {
		return c.join(ctx)
	} else if c.joined.Err() == nil {
		return c.recoverFromFence(ctx, c.fetch(ctx))
	}
	// The server may still keep the lost session.
	err := c.topic.calls(c.own).Leave(ctx,
		api.TopicsLeaveParams{Topic: c.topic.Name, Group: c.group, Token: &c.token})
	if err == nil {
		c.joined = nil
	}
	return err
}

func (c *topicConsumer) join(ctx context.Context) error {
	session, err := c.own.get(ctx)
	if err != nil {
		return err
	}
	// A rejoin must not fence the consumer's successor, nor skip messages if a restore lost the group.
	isFirst := c.token == 0
	params := api.TopicsJoinParams{Topic: c.topic.Name, Group: c.group, Consumer: c.options.Name,
		From: api.TopicsJoinParamsFromEarliest, Takeover: api.Ptr(isFirst && c.options.Takeover), WaitMs: pollMs}
	if isFirst && c.options.FromLatest {
		params.From = api.TopicsJoinParamsFromLatest
	}
	result, err := c.topic.calls(session).Join(ctx, params)
	if err != nil || !result.Active {
		return err
	}
	if !isFirst {
		c.warn("has joined again at offset %d", result.Offset)
	}
	c.joined, c.token, c.fetched = session, result.Token, nil
	c.position, c.committed = result.Offset, result.Offset
	return nil
}

func (c *topicConsumer) fetch(ctx context.Context) error {
	start, bytes := time.Now(), 0
	page, err := c.topic.calls(c.joined).Fetch(idling(ctx, ctx), api.TopicsFetchParams{
		Topic: c.topic.Name, Group: c.group, Token: c.token, Offset: &c.position, WaitMs: pollMs,
		Max: api.Ptr(int64(c.batch.count))})
	if err != nil {
		if isInterruption(err) {
			c.batch.failed()
		}
		return err
	}
	for _, message := range page.Messages {
		bytes += len(message.Data)
	}
	c.batch.arrived(len(page.Messages), bytes, time.Since(start))
	if page.Missed > 0 {
		loss := fmt.Sprintf("the retention has deleted %d messages from offset %d", page.Missed, c.position)
		if !c.options.SkipMissed {
			return newError(ErrMessagesMissed, "%v cannot continue: %s; move the group's cursor with "+
				"`troupe topic seek`, or set SkipMissed", c, loss)
		}
		c.warn("continues, although %s", loss)
		c.position += page.Missed
	}
	c.fetched = page.Messages
	return nil
}

// commit waits for an outage to end, but in a drain only for one session timeout.
func (c *topicConsumer) commit(parent context.Context) error {
	if c.position == c.committed || c.joined == nil { // After a fence, the next join sets both.
		return nil
	}
	ctx, cancel := linger(parent, c.topic.client.options.SessionTimeout)
	defer cancel()
	var outcome error
	err := c.topic.client.retry(ctx, c.String(), func() error {
		// The token stays valid until the server ends its session, so a new session can commit.
		outcome = c.topic.calls(c.own).Commit(ctx,
			api.TopicsCommitParams{Topic: c.topic.Name, Group: c.group, Token: c.token, Offset: &c.position})
		return c.recoverFromFence(ctx, outcome)
	})
	if err != nil && ctx.Err() != nil {
		return newError(ErrOutcomeUnknown, "%v has stopped in an outage, so the messages from offset %d "+
			"may be delivered again: %v", c, c.committed, err)
	} else if err == nil && outcome != nil {
		c.warn("could not commit, so the messages from offset %d may be delivered again", c.committed)
	}
	c.committed = c.position
	return err
}

// recoverFromFence returns nil if err comes from a restore or a lost session, which a join cures.
func (c *topicConsumer) recoverFromFence(ctx context.Context, err error) error {
	var problem *Error
	if !errors.Is(err, ErrFenced) || !errors.As(err, &problem) {
		return err
	}
	if problem.Path == "/zookeeper/restores" {
		c.warn("joins again after a restore, so messages and offsets may repeat")
	} else if sessionErr := c.joined.confirm(ctx); sessionErr == nil {
		return err
	} else if !errors.Is(sessionErr, ErrSessionExpired) {
		return sessionErr
	}
	c.joined = nil
	return nil
}

func (c *topicConsumer) warn(format string, arguments ...any) {
	c.topic.client.options.Logf("troupe: %v %s", c, fmt.Sprintf(format, arguments...))
}
