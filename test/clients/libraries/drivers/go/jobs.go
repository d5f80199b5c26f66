package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"troupe.example/troupe"
	"troupe.example/troupe/api"
)

type runFields struct {
	Key, Data, Tenant string
	Costs             map[string]int64
}

// jobFields are the optional fields of the commands for jobs and workers.
type jobFields struct {
	UseDefault bool `json:"use_default"`
	Tenant     string
	DelayMs    time.Duration `json:"delay_ms"`
	StartAtMs  int64         `json:"start_at_ms"`
	Runs       []runFields
	Keys       []string

	Labels      []string
	Costs       map[string]int64
	PatienceMs  time.Duration `json:"patience_ms"`
	TenantLimit int           `json:"tenant_limit"`
	Worker      string

	MaxBackoffMs time.Duration `json:"max_backoff_ms"`
	Pool         string
	UniqueKeys   bool   `json:"unique_keys"`
	FailureQueue string `json:"failure_queue"`

	MaxAttempts int `json:"max_attempts"`
	MaxActive   int `json:"max_active"`
	Backlog     *int

	JSON, Permanent bool
	RetryAfterMs    *time.Duration `json:"retry_after_ms"`
}

func (c *command) useJob(ctx context.Context, job *troupe.Job) (any, error) {
	if c.Op == "define" {
		return nil, job.Define(ctx, troupe.JobOptions{Timeout: c.TimeoutMs * time.Millisecond,
			MaxAttempts: c.MaxAttempts, MaxActive: c.MaxActive, Backlog: c.Backlog,
			MaxBackoff: c.MaxBackoffMs * time.Millisecond, Pool: c.Pool, UniqueKeys: c.UniqueKeys,
			OnFailure: api.TasksFailureAction{Queue: c.FailureQueue}, TenantLimit: c.TenantLimit})
	}
	if c.TimeoutMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.TimeoutMs*time.Millisecond)
		defer cancel()
	}
	switch c.Op {
	case "start", "is_new":
		var parameters []byte
		if !c.UseDefault {
			parameters = []byte(c.Data)
		}
		run, err := job.StartWith(ctx, parameters, c.runOptions(c.Key, c.Tenant, c.Costs))
		if err != nil {
			return nil, err
		} else if c.Op == "is_new" {
			return run.IsNew(), nil
		}
		return run.Key(), nil
	case "start_many":
		return c.startMany(ctx, job, c.Runs)
	case "set_priority":
		return nil, job.Run(c.Key).SetPriority(ctx, *c.Priority)
	case "delete":
		return nil, job.Run(c.Key).Delete(ctx)
	case "status":
		status, err := job.Run(c.Key).Status(ctx)
		return fields{"state": status.State, "waiting": status.Waiting, "progress": string(status.Progress)}, err
	case "name":
		return job.Run(c.Key).Name(), nil
	case "wait":
		return job.Run(c.Key).Wait(ctx)
	case "result":
		result, err := job.Run(c.Key).Result(ctx, c.Task)
		return string(result), err
	case "json":
		var value any
		err := job.Run(c.Key).JSON(ctx, "", &value)
		return value, err
	case "results":
		return asTexts(job.Run(c.Key).Results(ctx, c.Task))
	case "results_many":
		var runs []*troupe.Run
		for _, key := range c.Keys {
			runs = append(runs, job.Run(key))
		}
		return asTexts(job.Results(ctx, runs, c.Task))
	}
	return nil, job.Run(c.Key).Cancel(ctx)
}

func asTexts(results [][]byte, err error) ([]string, error) {
	texts := []string{}
	for _, result := range results {
		texts = append(texts, string(result))
	}
	return texts, err
}

func (c *command) runOptions(key, tenant string, costs map[string]int64) troupe.RunOptions {
	options := troupe.RunOptions{Key: key, Priority: c.Priority,
		Tenant: tenant, Delay: c.DelayMs * time.Millisecond,
		Labels: c.Labels, Costs: costs, Patience: c.PatienceMs * time.Millisecond}
	if c.StartAtMs != 0 {
		options.At = time.UnixMilli(c.StartAtMs)
	}
	return options
}

func (c *command) startMany(ctx context.Context, job *troupe.Job, runs []runFields) ([][]any, error) {
	var inputs []troupe.RunInput
	for _, run := range runs {
		inputs = append(inputs, troupe.RunInput{Parameters: []byte(run.Data),
			Options: c.runOptions(run.Key, run.Tenant, run.Costs)})
	}
	started, err := job.StartMany(ctx, inputs)
	pairs := [][]any{}
	for _, run := range started {
		pairs = append(pairs, []any{run.Key(), run.IsNew()})
	}
	return pairs, err
}

func keysOf(runs []*troupe.Run) []string {
	keys := []string{}
	for _, run := range runs {
		keys = append(keys, run.Key())
	}
	return keys
}

func (c *command) work(ctx context.Context, client *troupe.Client) error {
	options := troupe.WorkerOptions{SecretsDir: c.SecretsDir, NamePrefix: "team",
		Resources: map[string]int64{"vans": 3}, LoadFunc: c.readLoad, Slots: c.Concurrency}
	if c.DefaultName {
		options.NamePrefix = ""
	}
	if c.Job != "" {
		return client.Job(c.Job).Work(ctx, options, c.handleTask)
	}
	options.Jobs, options.Labels = []string{"*"}, []string{c.Label}
	return client.Work(ctx, options, c.handleTask)
}

// failure returns the error that a `finish` asks for. The marks are wrapped, as programs do that.
func (c *command) failure() error {
	switch {
	case c.RetryAfterMs != nil:
		return fmt.Errorf("%s: %w", c.Data, troupe.RetryLater(*c.RetryAfterMs*time.Millisecond))
	case c.Permanent:
		return fmt.Errorf("%w", troupe.Permanent(errors.New(c.Data)))
	case c.Fail:
		return errors.New(c.Data)
	}
	return nil
}

func (c *command) handleTask(ctx context.Context, task *troupe.Task) ([]byte, error) {
	c.task.Store(task)
	if task.Task == "stubborn" && task.Attempt == 1 {
		<-ctx.Done()
		return c.handle(context.Background(), "ignoring", fields{"data": "old"})
	}
	data := string(task.Payload)
	if data == "" {
		parameters, err := task.Parameters()
		if err != nil {
			return nil, err
		}
		data = string(parameters)
	}
	if words := strings.Fields(data); len(words) == 3 && words[0] == "await" {
		c.emit("task", fields{"data": data})
		result, err := connected.Load().Job(words[1]).Run(words[2]).Result(ctx, "")
		if errors.Is(err, context.Canceled) {
			c.emit("cancelled", fields{})
		}
		return result, err
	}
	if words := strings.Fields(data); len(words) == 2 && words[0] == "read" {
		upstream, err := task.Describe(ctx, words[1])
		return upstream.Result, err
	}
	if words := strings.Fields(data); len(words) == 2 && words[0] == "collect" {
		results, err := task.ResultsOf(ctx, words[1])
		return []byte(fmt.Sprint(len(results))), err
	}
	var input any
	if c.JSON {
		if err := task.JSON(&input); err != nil {
			return nil, err
		}
	}
	if strings.HasPrefix(data, "deaf") && task.Attempt == 1 {
		ctx = context.Background()
	}
	result, err := c.handle(ctx, "task", fields{"data": data, "attempt": task.Attempt, "env": task.Env,
		"secrets": task.Secrets, "fire_time": task.FireTime, "date": task.Date, "key": task.Key,
		"tenant": task.Tenant, "input": input})
	if task.Task == "list" {
		task.Items = [][]byte{result}
	}
	if err != nil || c.Effects == "" {
		return result, err
	}
	file, err := os.OpenFile(c.Effects, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	_, err = fmt.Fprintln(file, data)
	return result, err
}
