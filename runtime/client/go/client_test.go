package troupe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"troupe.example/troupe/api"
)

// connect returns a client of a new server.
func connect(t *testing.T, settings ...string) (context.Context, *Client) {
	servers := "http://" + startServer(t, settings...).HTTP
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(cancel)
	client := must(Connect(ctx, Options{Servers: servers, SessionTimeout: 40 * time.Second,
		Timeout: time.Minute, Logf: t.Logf}))
	t.Cleanup(func() { client.Close() })
	return ctx, client
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func mentions(t *testing.T, err error, text string) {
	t.Helper()
	if !strings.Contains(err.Error(), text) {
		t.Fatalf("the error %v lacks %q", err, text)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func waitUntil(ctx context.Context, t *testing.T, condition func() bool) {
	t.Helper()
	for !condition() {
		if !sleep(ctx, 20*time.Millisecond) {
			t.Fatal("the condition did not come true")
		}
	}
}

// start runs a function in a goroutine, and returns a function that waits for its error.
func start(function func() error) func() error {
	result := make(chan error, 1)
	go func() { result <- function() }()
	return func() error { return <-result }
}

func TestInvalidOptions(t *testing.T) {
	for _, options := range []Options{
		{}, {Servers: "ftp://127.0.0.1:0"}, {Servers: "127.0.0.1:0/v1"}, {Servers: "ann:secret@127.0.0.1:0"},
		{Servers: "127.0.0.1:0", Token: "secret\nword"}, {Servers: "127.0.0.1:0", TokenFile: "secret"},
		{Servers: "127.0.0.1:0", Token: "secret", User: "ann"}, {Servers: "127.0.0.1:0", Timeout: -1},
		{Servers: "127.0.0.1:0", Password: "secret"},
	} {
		err := errorOf(Connect(context.Background(), options))
		expect(t, err, ErrBadRequest)
		equal(t, strings.Contains(err.Error(), "secret"), false)
	}
}

func TestNilIsEmptyMessage(t *testing.T) {
	ctx, c := connect(t)
	expect(t, errorOf(c.Queue("nil").Put(ctx, nil)), nil)
	messages := make([]api.QueuesNewMessage, 2)
	equal(t, len(must(c.Queue("nil").PutMessages(ctx, messages...)).IDs), 2)
	equal(t, messages[0].Data, nil)
}

func TestMissingLockRecipeIsNamed(t *testing.T) {
	ctx, open := connect(t)
	options := open.options
	options.Servers = startServerWithoutRecipes(t)
	c := must(Connect(ctx, options))
	defer c.Close()
	err := errorOf(c.Lock(ctx, "a", LockOptions{}))
	expect(t, err, &Error{Code: "unknown_recipe"})
	equal(t, strings.Contains(err.Error(), "recipe.lock"), true)
}

func TestRejectedTokenIsReadAgain(t *testing.T) {
	ctx, open := connect(t)
	options := open.options
	options.TokenFile = t.TempDir() + "/token"
	expect(t, os.WriteFile(options.TokenFile, []byte(testToken+"\n"), 0o600), nil)
	c := must(Connect(ctx, options))
	defer c.Close()
	expect(t, c.transport.login.setToken("an-earlier-token-of-the-file"), nil)
	must(c.Get(ctx, "/"))
	expect(t, os.WriteFile(options.TokenFile, []byte("an-unknown-token-of-the-file"), 0o600), nil)
	expect(t, errorOf(Connect(ctx, options)), ErrAuthFailed)
}

func TestMaxOutage(t *testing.T) {
	ctx, direct := connect(t)
	relay := relayTo(direct)
	var isDown atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else {
			relay.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()
	c := must(Connect(ctx, Options{Servers: proxy.URL, Timeout: time.Minute, MaxOutage: time.Millisecond}))
	defer c.Close()
	isDown.Store(true)
	defer isDown.Store(false)
	c.transport.timeout = 50 * time.Millisecond
	expect(t, errorOf(c.Lock(ctx, "outage", LockOptions{})), ErrMaxOutage)
	expect(t, c.Queue("outage").Consume(ctx, nil), ErrMaxOutage)
	expect(t, c.Work(ctx, WorkerOptions{Jobs: []string{"*"}}, nil), ErrMaxOutage)
}

func TestTree(t *testing.T) {
	ctx, c := connect(t)
	binary := []byte{0, 255}
	must(c.Create(ctx, "/tree/a b", binary, CreateOptions{Parents: true}))
	equal(t, must(c.Get(ctx, "/tree/a b")).Data, binary)
	expect(t, c.Set(ctx, "/tree/a b", nil, 0), nil)
	expect(t, c.Set(ctx, "/tree/a b", nil, 0), ErrBadVersion)
	equal(t, must(c.Get(ctx, "/tree/a b")).Version, 1)
	equal(t, must(c.Stat(ctx, "/tree")).NumChildren, 1)
	equal(t, must(c.ACL(ctx, "/tree"))[0].Scheme, "world")
	expect(t, c.Delete(ctx, "/tree", AnyVersion), ErrNotEmpty)
	expect(t, errorOf(c.Get(ctx, "tree")), ErrBadRequest)
	expect(t, c.Set(ctx, "/tree", make([]byte, 16<<20), AnyVersion), &Error{Code: "limit_exceeded"})

	names, creates := []string{"a b"}, []api.Operation{}
	for i := 0; i < 1000; i++ {
		names = append(names, fmt.Sprintf("n +&%04d", i))
		creates = append(creates, api.Operation{Op: "create", Path: "/tree/" + names[i+1]})
	}
	must(c.Txn(ctx, creates...))
	equal(t, must(c.Children(ctx, "/tree")), names)

	var problem *Error
	errors.As(errorOf(c.Txn(ctx, api.Operation{Op: "check", Path: "/tree"}, creates[0])), &problem)
	equal(t, fmt.Sprintln(problem.Code, problem.Status, problem.Operation, problem.Path),
		"node_exists 409 1 /tree/n +&0000\n")

	errors.As(errorOf(c.Get(ctx, "/tree/late")), &problem)
	must(c.Create(ctx, "/tree/late", binary, CreateOptions{}))
	watch := must(c.Watch(ctx, "/tree/late", WatchOptions{After: &problem.Zxid}))
	equal(t, must(watch.Next()).Data, binary)
	c.Close()
	expect(t, errorOf(watch.Next()), ErrClosed)
	expect(t, c.Delete(ctx, "/tree/late", AnyVersion), ErrClosed)
}

func TestCancelledLockLeavesNoClaim(t *testing.T) {
	ctx, c := connect(t)
	held := must(c.Lock(ctx, "cancel-held", LockOptions{}))
	claims := func(path string) int {
		return len(must(api.NewLocks(c).Claims(ctx, api.LocksClaimsParams{Path: path})).Claims)
	}
	waiting, cancel := context.WithCancel(ctx)
	waiter := start(func() error { return errorOf(c.Lock(waiting, held.Path, LockOptions{})) })
	waitUntil(ctx, t, func() bool { return claims(held.Path) == 2 })
	cancel()
	expect(t, waiter(), context.Canceled)
	waitUntil(ctx, t, func() bool { return claims(held.Path) == 1 })
	expect(t, errorOf(c.Lock(ctx, held.Path, LockOptions{NoWait: true})), ErrBusy)

	// The deadlines sweep over all steps of an acquisition. A claim left behind would block the next.
	for granted, limit := 0, 50*time.Microsecond; granted < 5; limit += limit / 8 {
		short, cancel := context.WithTimeout(ctx, limit)
		err := c.WithLock(short, "cancel-free", LockOptions{}, func(ctx context.Context, _ *Lock) error {
			granted++
			<-ctx.Done()
			return ctx.Err()
		})
		cancel()
		expect(t, err, context.DeadlineExceeded)
		prompt, cancel := context.WithTimeout(ctx, 20*time.Second) // Shorter than a session.
		expect(t, must(c.Lock(prompt, "cancel-free", LockOptions{})).Release(), nil)
		cancel()
	}
	expect(t, held.Release(), nil)
	expect(t, held.Context().Err(), context.Canceled)
}

func TestRevokedLock(t *testing.T) {
	ctx, c := connect(t)
	err := c.Lead(ctx, "revoked", []byte("old"), func(term context.Context, lock *Lock) error {
		expect(t, lock.Proclaim(ctx, []byte("new")), nil)
		equal(t, string(must(c.Leader(ctx, "revoked"))), "new")
		revoke := api.LocksRevokeParams{Path: lock.Path, Token: lock.Token}
		_ = errorOf(api.NewLocks(c).Revoke(ctx, revoke)) // It fails unless the holder releases.
		<-lock.RevokeRequested()
		expect(t, term.Err(), nil)
		revoke.Force = api.Ptr(true)
		must(api.NewLocks(c).Revoke(ctx, revoke))
		<-term.Done()
		return errorOf(c.Txn(ctx, lock.Guard()))
	})
	expect(t, err, ErrLockLost)
	expect(t, err, ErrFenced)
	expect(t, errorOf(c.Lock(ctx, "/elsewhere/a", LockOptions{})), &Error{Code: "bad_path"})
}

func TestCancelledConsumerLosesNoMessage(t *testing.T) {
	ctx, c := connect(t)
	queue, handled := c.Queue("cancel"), map[string]int{}
	for i := 0; i < 8; i++ {
		must(queue.Put(ctx, []byte{}))
	}
	for limit := 50 * time.Microsecond; len(handled) < 8; limit += limit / 8 {
		short, cancel := context.WithTimeout(ctx, limit)
		expect(t, queue.Consume(short, func(ctx context.Context, message Message) error {
			<-short.Done()
			handled[message.ID]++
			equal(t, message.Deliveries, 1)
			return ctx.Err()
		}), nil)
		cancel()
		expect(t, ctx.Err(), nil)
	}
	stats := must(api.NewQueues(c).Stats(ctx, api.QueuesStatsParams{Queue: "cancel"}))
	equal(t, stats.Ready+stats.InFlight+stats.Delayed+stats.Dead, 0)
}

func TestConcurrentHandlersGetEachMessageOnceAndInOrder(t *testing.T) {
	ctx, c := connect(t)
	queue := c.Queue("concurrent")
	queue.Concurrency, queue.Prefetch = 4, 10
	var handled [25]int // By group. Only the queue keeps two handlers from sharing an element.
	var messages []api.QueuesNewMessage
	for i := 0; i < 8*len(handled); i++ {
		group, position := byte(i%len(handled)), byte(i/len(handled))
		messages = append(messages, api.QueuesNewMessage{Data: []byte{group, position}, Group: string('a' + rune(group))})
	}
	must(queue.PutMessages(ctx, messages...))
	running, stop := context.WithCancel(ctx)
	defer stop()
	var total, misplaced atomic.Int64
	expect(t, queue.Consume(running, func(_ context.Context, message Message) error {
		if handled[message.Data[0]] != int(message.Data[1]) || message.Deliveries != 1 {
			misplaced.Add(1)
		}
		handled[message.Data[0]]++
		if total.Add(1) == int64(len(messages)) {
			stop()
		}
		return nil
	}), nil)
	equal(t, total.Load(), int64(len(messages)))
	equal(t, misplaced.Load(), 0)
	stats := must(api.NewQueues(c).Stats(ctx, api.QueuesStatsParams{Queue: "concurrent"}))
	equal(t, stats.Ready+stats.InFlight+stats.Blocked, 0)
}

func TestPanicRedeliversMessage(t *testing.T) {
	ctx, c := connect(t)
	queue := c.Queue("panic")
	queue.RetryDelay = 0
	must(queue.Put(ctx, []byte("a")))
	running, stop := context.WithCancel(ctx)
	reason := ""
	expect(t, queue.Consume(running, func(_ context.Context, message Message) error {
		if message.Deliveries == 1 {
			panic("no luck")
		}
		reason = message.Reason
		stop()
		return nil
	}), nil)
	equal(t, reason, "panic: no luck")
}

func TestRunOfTheOwnJobDoesNotWait(t *testing.T) {
	ctx, c := connect(t)
	must(c.Invoke(ctx, api.Call{Method: "POST", Target: "/v1/recipes/tasks/define_job",
		Body: []byte(`{"job": {"name": "own", "overlap": "forbid", "tasks": [{"name": "only"}]}}`)}))
	waits := func(ctx context.Context, key string) bool {
		return must(api.NewTasks(c).StartRun(ctx, api.TasksStartRunParams{Job: "own", Key: key})).Waiting != ""
	}
	waits(ctx, "first")
	running, stop := context.WithCancel(ctx)
	defer stop()
	var waited []bool
	expect(t, c.Work(running, WorkerOptions{Jobs: []string{"own"}}, func(own context.Context, task *Task) ([]byte, error) {
		if task.Run == "k-first" {
			defer stop()
			waited = []bool{waits(own, "inside"), waits(ctx, "outside")}
		}
		return nil, nil
	}), nil)
	equal(t, waited, []bool{false, true})
}

func TestHandlerStartsRunsOfItsOwnJob(t *testing.T) {
	ctx, c := connect(t)
	must(c.Invoke(ctx, api.Call{Method: "POST", Target: "/v1/recipes/tasks/define_job",
		Body: []byte(`{"job": {"name": "crawl", "backlog": 100, "tasks": [{"name": "only"}]}}`)}))
	job := c.Job("crawl")
	must(job.Start(ctx, nil, StartOptions{Key: "first"}))
	running, stop := context.WithCancel(ctx)
	defer stop()
	var errs []string
	expect(t, c.Work(running, WorkerOptions{Jobs: []string{"crawl"}}, func(own context.Context, task *Task) ([]byte, error) {
		if task.Run == "k-first" {
			defer stop()
			for _, options := range append(make([]RunOptions, 10), RunOptions{Delay: time.Hour}) {
				if _, err := job.StartWith(own, nil, options); err != nil {
					errs = append(errs, err.Error())
				}
			}
		}
		return nil, nil
	}), nil)
	equal(t, errs, nil)
	summary := must(api.NewTasks(c).DescribeJob(ctx, api.TasksDescribeJobParams{Job: "crawl"})).Summary
	equal(t, summary.ActiveRuns < 10, true) // The other runs take turns in the backlog.
}

func TestWorkerOutcomes(t *testing.T) {
	ctx, c := connect(t)
	must(c.Invoke(ctx, api.Call{Method: "POST", Target: "/v1/recipes/tasks/define_job", Body: []byte(`{"job": {
		"name": "outcomes", "tasks": [{"name": "list"}, {"name": "fatal"}, {"name": "large"},
		{"name": "each", "depends_on": ["list"], "for_each": "list"}]}}`)}))
	tasks := api.NewTasks(c)
	run := must(tasks.StartRun(ctx, api.TasksStartRunParams{Job: "outcomes", Key: "1"})).Run
	running, stop := context.WithCancel(ctx)
	var calls atomic.Int64
	worker := start(func() error {
		options := WorkerOptions{Jobs: []string{"outcomes"}, Slots: 2}
		return c.Work(running, options, func(ctx context.Context, task *Task) ([]byte, error) {
			switch calls.Add(1); task.Task {
			case "list":
				task.Items = [][]byte{{255}}
				return []byte("listed "), nil
			case "fatal":
				return nil, fmt.Errorf("wrapped: %w", &TaskError{"disk", true, errors.New("full")})
			case "large":
				return bytes.Repeat([]byte("x"), 16<<20), nil
			}
			upstream, err := task.Describe(ctx, "list")
			return append(upstream.Result, task.Item...), err
		})
	})
	describe := func(task string) api.TasksDescribeTaskResult {
		return must(tasks.DescribeTask(ctx, api.TasksDescribeTaskParams{Job: "outcomes", Run: run, Task: task}))
	}
	waitUntil(ctx, t, func() bool { return calls.Load() == 4 })
	stop()
	expect(t, worker(), nil)
	equal(t, string(describe("each~0").Result), "listed \xff")
	for task, text := range map[string]string{"fatal": "wrapped: full", "large": "at most 65536"} {
		if details := describe(task); !strings.Contains(details.Error, text) || details.Attempt != 1 {
			t.Errorf("%s: %+v", task, details)
		}
	}
}

func TestDeregisteredInstanceStaysAway(t *testing.T) {
	ctx, c := connect(t)
	registration := must(c.Service("away").Register(ctx, Instance{Address: "127.0.0.1", Port: 1}))
	must(api.NewServices(c).Deregister(ctx, api.ServicesDeregisterParams{Service: "away", ID: registration.ID}))
	<-registration.Done()
	expect(t, registration.Deregister(), ErrNoNode)
}

// Released programs may compare these results, which a map's key type requires too.
var _ map[api.TasksControlResult]map[api.TasksRerunResult]bool
