package troupe

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"troupe.example/troupe/api"
)

// A report's reply may start tasks while the drain begins. Returning one would fail its only attempt.
func TestDrainsUnderBacklogLoseAndRepeatNoTask(t *testing.T) {
	const runs, drainAfter = 600, 40
	ctx, c := connect(t)
	job := c.Job("backlog")
	expect(t, job.Define(ctx, JobOptions{MaxAttempts: 1}), nil)
	started := must(job.StartMany(ctx, make([]RunInput, runs)))
	var executed sync.Map
	var count atomic.Int64
	for count.Load() < runs && ctx.Err() == nil {
		working, drain := context.WithCancel(ctx)
		expect(t, job.Work(working, WorkerOptions{Slots: 8}, func(_ context.Context, task *Task) ([]byte, error) {
			if _, isRepeated := executed.LoadOrStore(task.Run, true); isRepeated {
				t.Errorf("the run %s is executed twice", task.Run)
			}
			if count.Add(1)%drainAfter == 0 {
				drain()
			}
			return nil, nil
		}), nil)
		drain()
	}
	for _, run := range started {
		equal(t, must(run.Status(ctx)).State, RunSucceeded)
	}
}

func TestSlowHandlerDelaysNoEarlierCommit(t *testing.T) {
	ctx, c := connect(t)
	topic := c.Topic("orders")
	must(topic.PublishMessages(ctx, make([]api.TopicsNewMessage, 3)...))
	consuming, drain := context.WithCancel(ctx)
	defer drain()
	cursor := func() int64 {
		return must(topic.calls(c).Stats(ctx, api.TopicsStatsParams{Topic: topic.Name})).Groups[0].Offset
	}
	expect(t, topic.Consume(consuming, "billing", TopicConsumerOptions{}, func(_ context.Context, record Record) error {
		if record.Offset == 2 {
			for cursor() < 2 && sleep(ctx, tickInterval) {
			}
			equal(t, cursor(), 2)
			drain()
		}
		return nil
	}), nil)
	equal(t, cursor(), 3)
}
