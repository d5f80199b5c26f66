package troupe

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe.example/troupe/api"
)

func TestOptionsWithoutEffectGetOneWarning(t *testing.T) {
	var mutex sync.Mutex
	var lines []string
	logf := func(format string, arguments ...any) {
		mutex.Lock()
		defer mutex.Unlock()
		lines = append(lines, fmt.Sprintf(format, arguments...))
	}
	count := func(text string) int {
		mutex.Lock()
		defer mutex.Unlock()
		return strings.Count(strings.Join(lines, "\n"), text)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client := must(Connect(ctx, Options{Servers: "http://" + startServer(t).HTTP,
		SessionTimeout: 5 * time.Minute, Timeout: time.Minute, Logf: logf}))
	defer client.Close()
	equal(t, count("s instead of 5m0s"), 1)

	expect(t, must(client.Lock(ctx, "pool", LockOptions{Permits: 3, Count: 2})).Release(), nil)
	expect(t, client.Job("patient").Define(ctx, JobOptions{Backoff: time.Hour,
		Customize: func(job *api.TasksJob) { job.Tasks[0].MaxBackoffMs = job.Tasks[0].BackoffMs }}), nil)
	equal(t, count("no effect")+count("backoff"), 0)

	for i := 0; i < 2; i++ {
		expect(t, must(client.Lock(ctx, "whole", LockOptions{Count: 2})).Release(), nil)
		expect(t, must(client.Lock(ctx, "pool", LockOptions{Permits: 3, Kind: "read"})).Release(), nil)
		expect(t, client.Job("slow").Define(ctx, JobOptions{Backoff: time.Hour}), nil)
		expect(t, client.Job("cut").Define(ctx, JobOptions{Timeout: time.Hour, TotalTimeout: time.Second}), nil)
		instance := Instance{Address: "127.0.0.1", Port: 80, IntervalMs: api.Ptr[int64](1000)}
		expect(t, must(client.Service("web").Register(ctx, instance)).Deregister(), nil)
	}
	for _, text := range []string{"Count has no effect without Permits", "Kind has no effect with Permits",
		"its retries wait at most 60000 ms", "its task ends after 1000 ms", "IntervalMs has no effect without Check"} {
		equal(t, count(text), 1)
	}
}
