// The conformance driver of the Go client.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe"
	"troupe.example/troupe/api"
)

type fields = map[string]any

type command struct {
	ID, Op, Token, CA, Path, Data, Queue, Topic, Target, Label, Service, Address string

	Servers                     []string
	Kind                        api.LocksWantedLockKind
	Job, Key, Task              string
	Priority                    *int
	Counter, Message            string
	Concurrency, Prefetch       int
	SecretsDir                  string `json:"secrets_dir"`
	DefaultName                 bool   `json:"default_name"`
	LoadFile                    string `json:"load_file"`
	Port, Count, Permits        int64
	WaitMs                      int64 `json:"wait_ms"`
	Ephemeral, Sequential, Fail bool
	SessionTimeoutMs            time.Duration  `json:"session_timeout_ms"`
	TimeoutMs                   time.Duration  `json:"timeout_ms"`
	VisibilityMs                time.Duration  `json:"visibility_ms"`
	RetryDelayMs                *time.Duration `json:"retry_delay_ms"`

	Instant       bool
	Effects       string
	Repeat        *int
	WaitForServer bool `json:"wait_for_server"`

	ReleaseWithSession *bool `json:"release_with_session"`

	Inner string
	Apart bool

	jobFields

	DedupID          string `json:"dedup_id"`
	Group            string
	Latest, Takeover bool
	SkipMissed       bool `json:"skip_missed"`
	Picks            []struct {
		troupe.PickOptions
		Canary  string `json:"canary_tag"`
		Percent int    `json:"canary_percent"`
	}

	target   *command
	stop     context.CancelFunc
	lock     atomic.Pointer[troupe.Lock]
	copy     atomic.Pointer[troupe.Mirror]
	balancer atomic.Pointer[troupe.Balancer]
	task     atomic.Pointer[troupe.Task]
	finishes sync.Map // Channels by the data of each handler, and by "" for the newest one.
}

var (
	connected   atomic.Pointer[troupe.Client]
	outputMutex sync.Mutex
)

func (c *command) emit(event string, line fields) {
	outputMutex.Lock()
	defer outputMutex.Unlock()
	line["id"], line["event"] = c.ID, event
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		panic(err)
	}
}

func (c *command) readLoad(context.Context) (int64, error) {
	if c.LoadFile == "" {
		return 0, nil
	}
	text, err := os.ReadFile(c.LoadFile)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(text), 10, 64)
}

func (c *command) run(ctx context.Context) (any, error) {
	client, data := connected.Load(), []byte(c.Data)
	switch c.Op {
	case "connect":
		return nil, c.connect(ctx)
	case "create":
		return client.Create(ctx, c.Path, data,
			troupe.CreateOptions{Ephemeral: c.Ephemeral, Sequential: c.Sequential})
	case "get":
		node, err := client.Get(ctx, c.Path)
		return string(node.Data), err
	case "put":
		return client.Queue(c.Queue).Put(ctx, data)
	case "purge":
		purged, err := api.NewQueues(client).Purge(ctx, api.QueuesPurgeParams{Queue: c.Queue})
		return fmt.Sprint(purged.Messages), err
	case "publish":
		_, err := api.NewTopics(client).Publish(ctx, api.TopicsPublishParams{Topic: c.Topic, Data: data})
		return nil, err
	case "leader":
		value, err := client.Leader(ctx, c.Path)
		if errors.Is(err, troupe.ErrNoNode) {
			return "", nil
		}
		return string(value), err
	case "define", "start", "is_new", "start_many", "name", "status", "wait", "result", "results",
		"results_many", "json", "cancel", "delete", "set_priority":
		return c.useJob(ctx, client.Job(c.Job))
	case "drain_worker":
		_, err := api.Tasks{Caller: client}.DrainWorker(ctx, api.TasksDrainWorkerParams{Worker: c.Worker})
		return nil, err
	case "check":
		if c.target.lock.Load().Context().Err() != nil {
			return "lost", nil
		}
		return "held", nil
	case "write":
		_, err := client.Txn(ctx, c.target.lock.Load().Guard(),
			api.Operation{Op: "create", Path: c.Path, Data: data, Sequential: api.Ptr(true)})
		return nil, err
	case "finish":
		if finishes, found := c.target.finishes.LoadAndDelete(c.Message); found {
			finishes.(chan *command) <- c
		}
		return nil, nil
	case "log":
		_, err := c.target.task.Load().Write(data)
		return nil, err
	case "stop":
		c.target.stop()
		return nil, nil
	case "watch":
		return nil, c.watch(ctx, client)
	case "mirror":
		return nil, c.mirror(ctx, client)
	case "stale":
		return c.target.copy.Load().Stale(), nil
	case "snapshot":
		znodes, err := c.target.copy.Load().Snapshot()
		texts := fields{}
		for path, znode := range znodes {
			texts[path] = string(znode.Data)
		}
		return texts, err
	case "observe":
		return nil, client.Observe(ctx, c.Path, func(term troupe.Term) error {
			c.emit("term", fields{"token": fmt.Sprint(term.Token), "data": string(term.Value)})
			return nil
		})
	case "lock":
		return nil, client.WithLock(ctx, c.Path, troupe.LockOptions{Kind: c.Kind, Data: data}, c.hold)
	case "nest":
		return nil, c.nest(ctx, client)
	case "elect":
		return nil, client.Lead(ctx, c.Path, data, c.hold)
	case "permits":
		return nil, c.holdPermits(ctx, client)
	case "partitions":
		return nil, c.partitions(ctx, api.NewGroups(client))
	case "take":
		return nil, c.take(ctx, api.NewQueues(client))
	case "add":
		sum, err := api.NewSync(client).Add(ctx, api.SyncAddParams{Name: c.Counter})
		return fmt.Sprint(sum.Value), err
	case "consume":
		queue := client.Queue(c.Queue)
		queue.Visibility, queue.Prefetch = c.VisibilityMs*time.Millisecond, c.Prefetch
		if c.Concurrency != 0 {
			queue.Concurrency = c.Concurrency
		}
		if c.RetryDelayMs != nil {
			queue.RetryDelay = *c.RetryDelayMs * time.Millisecond
		}
		return nil, queue.Consume(ctx, func(ctx context.Context, message troupe.Message) error {
			_, err := c.handle(ctx, "message",
				fields{"data": string(message.Data), "deliveries": message.Deliveries})
			return err
		})
	case "work":
		return nil, c.work(ctx, client)
	case "progress":
		c.target.task.Load().Progress(data)
		return nil, nil
	case "append":
		if c.DedupID == "" {
			return client.Topic(c.Topic).Publish(ctx, data)
		}
		result, err := client.Topic(c.Topic).PublishMessages(ctx,
			api.TopicsNewMessage{Data: data, DedupID: c.DedupID})
		if err != nil {
			return nil, err
		}
		return result.Offsets[0], nil
	case "subscribe":
		return nil, c.subscribe(ctx, client.Topic(c.Topic))
	case "balance":
		return nil, c.balance(ctx, client.Service(c.Service))
	case "pick":
		return c.pick(c.target.balancer.Load())
	case "instances":
		instances, err := c.target.balancer.Load().Instances()
		lines := []string{}
		for _, instance := range instances {
			lines = append(lines, fmt.Sprint(instance.ID, " ", instance.Endpoint(), " ", instance.State))
		}
		return lines, err
	case "register":
		instance := troupe.Instance{Address: c.Address, Port: c.Port}
		registration, err := client.Service(c.Service).Register(ctx, instance)
		if err != nil {
			return nil, err
		}
		c.emit("registered", fields{"instance": registration.ID})
		<-ctx.Done()
		return nil, registration.Deregister()
	}
	return nil, fmt.Errorf("unknown op %q", c.Op)
}

func (c *command) subscribe(ctx context.Context, topic *troupe.Topic) error {
	options := troupe.TopicConsumerOptions{FromLatest: c.Latest, Takeover: c.Takeover, SkipMissed: c.SkipMissed}
	return topic.Consume(ctx, c.Group, options, func(ctx context.Context, record troupe.Record) error {
		_, err := c.handle(ctx, "record",
			fields{"data": string(record.Data), "offset": record.Offset, "token": fmt.Sprint(record.Token)})
		if err != nil {
			return &troupe.Error{Code: "handler_failed"}
		}
		return nil
	})
}

func (c *command) balance(ctx context.Context, service *troupe.Service) error {
	balancer, err := service.Balancer(ctx)
	if err != nil {
		return err
	}
	defer balancer.Close()
	c.balancer.Store(balancer)
	c.emit("ready", fields{})
	<-ctx.Done()
	return nil
}

func (c *command) pick(balancer *troupe.Balancer) (ids []string, _ error) {
	for _, pick := range c.Picks {
		pick.CanaryTag, pick.CanaryPercent = pick.Canary, pick.Percent
		instance, err := balancer.Pick(pick.PickOptions)
		if err != nil {
			return nil, err
		}
		ids = append(ids, instance.ID)
	}
	return ids, nil
}

func (c *command) connect(ctx context.Context) error {
	options := troupe.Options{Servers: strings.Join(c.Servers, ","), Token: c.Token, WaitForServer: c.WaitForServer,
		SessionTimeout: c.SessionTimeoutMs * time.Millisecond, Timeout: c.TimeoutMs * time.Millisecond}
	if c.CA != "" {
		pem, err := os.ReadFile(c.CA)
		if err != nil {
			return err
		}
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		options.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	client, err := troupe.Connect(ctx, options)
	connected.Store(client)
	return err
}

func (c *command) watch(ctx context.Context, client *troupe.Client) error {
	watch, err := client.Watch(ctx, c.Path, troupe.WatchOptions{Recursive: true})
	if err != nil {
		return err
	}
	defer watch.Close()
	c.emit("ready", fields{})
	for {
		change, err := watch.Next()
		if errors.Is(err, context.Canceled) {
			return nil
		} else if err != nil {
			return err
		}
		c.emit("change", fields{"type": change.Type, "path": change.Path, "data": string(change.Data),
			"zxid": fmt.Sprint(change.Zxid)})
	}
}

func (c *command) hold(ctx context.Context, lock *troupe.Lock) error {
	c.lock.Store(lock)
	c.emit("held", fields{"token": fmt.Sprint(lock.Token)})
	if <-ctx.Done(); lock.Context().Err() != nil {
		c.emit("lost", fields{})
	}
	return nil
}

func (c *command) mirror(ctx context.Context, client *troupe.Client) error {
	mirror, err := client.Mirror(ctx, c.Path, func(events []troupe.Event) {
		var changes []string
		for _, event := range events {
			changes = append(changes, fmt.Sprintf("%s %s %s", event.Type, event.Path, event.Data))
		}
		c.emit("changes", fields{"changes": changes})
	})
	if err != nil {
		return err
	}
	c.copy.Store(mirror)
	c.emit("ready", fields{})
	<-ctx.Done()
	return nil
}

func (c *command) holdPermits(ctx context.Context, client *troupe.Client) error {
	wait, cancel := context.WithTimeout(ctx, time.Duration(c.WaitMs)*time.Millisecond)
	defer cancel()
	if c.WaitMs == 0 {
		wait = ctx
	}
	lock, err := client.Lock(wait, c.Path, troupe.LockOptions{Permits: c.Permits, Count: c.Count,
		Data: []byte(c.Data), NoWait: c.WaitMs == 0})
	if errors.Is(err, context.DeadlineExceeded) {
		return &troupe.Error{Code: "timed_out"}
	} else if err != nil {
		return err
	}
	c.lock.Store(lock)
	c.emit("held", fields{"token": fmt.Sprint(lock.Token)})
	select {
	case <-ctx.Done():
	case <-lock.Context().Done():
		c.emit("lost", fields{})
	}
	return lock.Release()
}

func (c *command) partitions(ctx context.Context, groups api.Groups) error {
	joined, err := groups.Join(ctx, api.GroupsJoinParams{Group: c.Group, Member: "driver"})
	var found api.GroupsAssignmentResult
	for err == nil && len(found.Owned) == 0 {
		found, err = groups.Assignment(ctx, api.GroupsAssignmentParams{Group: c.Group, Member: "driver",
			Incarnation: joined.Incarnation, Etag: found.Etag, WaitMs: 300_000})
	}
	if err == nil {
		c.emit("held", fields{"token": fmt.Sprint(found.Owned[0].Token)})
	}
	return err
}

func (c *command) take(ctx context.Context, queues api.Queues) error {
	taken, err := queues.Take(ctx, api.QueuesTakeParams{Queue: c.Queue, WaitMs: c.WaitMs,
		VisibilityMs: api.Ptr(int64(c.VisibilityMs)), ReleaseWithSession: c.ReleaseWithSession})
	if err != nil || len(taken.Messages) == 0 {
		return err
	}
	c.emit("held", fields{"token": taken.Messages[0].ID, "deliveries": taken.Messages[0].Deliveries})
	<-ctx.Done()
	_, err = queues.Ack(context.Background(),
		api.QueuesAckParams{Queue: c.Queue, Receipt: taken.Messages[0].Receipt})
	return err
}

func (c *command) handle(ctx context.Context, event string, line fields) ([]byte, error) {
	if c.Instant {
		return []byte(line["data"].(string)), nil
	}
	finishes := make(chan *command, 1)
	c.finishes.Store("", finishes)
	c.finishes.Store(line["data"], finishes)
	c.emit(event, line)
	select {
	case finish := <-finishes:
		if err := finish.failure(); err != nil {
			return nil, err
		}
		if name := strings.TrimPrefix(finish.Data, "nested "); name != finish.Data {
			return []byte(finish.Data), callInHandler(ctx, connected.Load(), name)
		}
		if name := strings.TrimPrefix(finish.Data, "many "); name != finish.Data {
			_, err := c.startMany(ctx, connected.Load().Job(name), []runFields{{Key: "a", Data: "a"}, {Key: "b", Data: "b"}})
			return nil, err
		}
		if finish.Repeat != nil {
			return []byte(strings.Repeat(finish.Data, *finish.Repeat)), nil
		}
		return []byte(finish.Data), nil
	case <-ctx.Done():
		c.emit("cancelled", fields{})
		return nil, ctx.Err()
	}
}

func main() {
	commands := map[string]*command{}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		c := &command{}
		if err := input.Decode(c); err != nil {
			panic(err)
		}
		var ctx context.Context
		ctx, c.stop = context.WithCancel(context.Background())
		commands[c.ID], c.target = c, commands[c.Target]
		go func() {
			result, err := c.run(ctx)
			if problem := (&troupe.Error{}); err != nil && err != ctx.Err() {
				errors.As(err, &problem)
				progress := &troupe.StartManyError{}
				errors.As(err, &progress)
				line := fields{"code": problem.Code, "message": err.Error(),
					"full":    errors.Is(err, troupe.ErrJobFull),
					"started": keysOf(progress.Started), "in_doubt": keysOf(progress.InDoubt)}
				if taken := (&troupe.KeyTakenError{}); errors.As(err, &taken) {
					line["key"] = taken.Run.Key()
				}
				c.emit("error", line)
			} else {
				c.emit("done", fields{"result": result})
			}
		}()
	}
	if client := connected.Load(); client != nil {
		client.Close()
	}
}
