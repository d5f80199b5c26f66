package troupe

import (
	"context"
	"strings"
	"testing"
	"time"

	"troupe.example/troupe/api"
)

func TestOptionsWithoutEffectAreRefused(t *testing.T) {
	ctx, c := connect(t)
	lock := func(options LockOptions) error { return errorOf(c.Lock(ctx, "refused", options)) }
	register := func(instance Instance) error {
		instance.Address, instance.Port = "127.0.0.1", 80
		return errorOf(c.Service("web").Register(ctx, instance))
	}
	job, balancer := c.Job("refused"), must(c.Service("web").Balancer(ctx))
	stopped, stop := context.WithCancel(ctx) // A worker that accepts its options returns at once.
	stop()
	for _, row := range []struct {
		text string
		err  error
	}{
		{"Count needs Permits", lock(LockOptions{Count: 2})},
		{"only one of LockOptions.Kind and Permits", lock(LockOptions{Permits: 3, Kind: "read"})},
		{"IntervalMs needs a Check", register(Instance{IntervalMs: api.Ptr[int64](1000)})},
		{"omit Instance.Service", register(Instance{Service: "other"})},
		{"with a TTL", register(Instance{TTLMs: api.Ptr[int64](0)})},
		{"a Key needs", errorOf(balancer.Pick(PickOptions{Key: "ann"}))},
		{"needs a CanaryTag", errorOf(balancer.Pick(PickOptions{CanaryPercent: 5}))},
		{"message 1 has a TTLMs of 0", errorOf(c.Queue("refused").PutMessages(ctx,
			api.QueuesNewMessage{}, api.QueuesNewMessage{TTLMs: api.Ptr[int64](0)}))},
		{"above its MaxBackoff", job.Define(ctx, JobOptions{Backoff: time.Hour, MaxBackoff: time.Minute})},
		{"above its TotalTimeout", job.Define(ctx, JobOptions{Timeout: time.Hour, TotalTimeout: time.Second})},
		{"only one of Delay and At", errorOf(job.StartWith(ctx, nil, RunOptions{Delay: 1, At: time.Now()}))},
		{"set Jobs", c.Work(stopped, WorkerOptions{}, nil)},
		{"set Jobs", c.Work(stopped, WorkerOptions{Jobs: []string{""}}, nil)},
		{"chooses the worker's Jobs", job.Work(stopped, WorkerOptions{Jobs: []string{"other"}}, nil)},
	} {
		t.Run(row.text, func(t *testing.T) {
			expect(t, row.err, ErrBadRequest)
			mentions(t, row.err, row.text)
		})
	}
}

func TestOptionsTakeEffect(t *testing.T) {
	ctx, c := connect(t)
	t.Run("Count with Permits", func(t *testing.T) {
		options := LockOptions{Permits: 3, Count: 2, NoWait: true}
		must(c.Lock(ctx, "pool", options))
		expect(t, errorOf(c.Lock(ctx, "pool", options)), ErrBusy)
	})
	t.Run("Backoff above the default MaxBackoff", func(t *testing.T) {
		expect(t, c.Job("slow").Define(ctx, JobOptions{Backoff: time.Hour}), nil)
		stored := must(api.NewTasks(c).DescribeJob(ctx, api.TasksDescribeJobParams{Job: "slow"}))
		equal(t, *stored.Definition.Tasks[0].MaxBackoffMs, time.Hour.Milliseconds())
	})
	t.Run("Key with Zone", func(t *testing.T) {
		must(c.Service("web").Register(ctx, Instance{Address: "127.0.0.1", Port: 80, Zone: "a"}))
		equal(t, must(must(c.Service("web").Balancer(ctx)).Pick(PickOptions{Key: "ann", Zone: "a"})).Port, 80)
	})
	t.Run("DedupID", func(t *testing.T) {
		queued := []api.QueuesNewMessage{{DedupID: "a"}, {DedupID: "b"}}
		equal(t, must(c.Queue("once").PutMessages(ctx, queued[0])).Duplicates, 0)
		equal(t, must(c.Queue("once").PutMessages(ctx, queued...)).Duplicates, 1)
		for _, duplicates := range []int64{0, 1} {
			equal(t, must(c.Topic("once").PublishMessages(ctx, api.TopicsNewMessage{DedupID: "a"})),
				api.TopicsPublishResult{Offsets: []int64{0}, Duplicates: duplicates})
		}
	})
	t.Run("Percent without Label", func(t *testing.T) {
		config := api.NewConfig(c)
		must(config.Set(ctx, api.ConfigSetParams{Key: "k", Data: []byte("old")}))
		must(config.Stage(ctx, api.ConfigStageParams{Key: "k", Data: []byte("new"), Label: "canary"}))
		expect(t, config.Retarget(ctx, api.ConfigRetargetParams{Key: "k", Percent: api.Ptr[int64](50)}), nil)
		equal(t, must(config.Status(ctx, api.ConfigStatusParams{Key: "k"})).Label, "canary")
	})
}

func TestShorterSessionTimeoutIsRefused(t *testing.T) {
	ctx, open := connect(t)
	options := open.options
	options.SessionTimeout = 5 * time.Minute
	err := errorOf(Connect(ctx, options))
	expect(t, err, ErrBadRequest)
	equal(t, strings.Contains(err.Error(), "is 5m0s, but the server allows at most"), true)
}
