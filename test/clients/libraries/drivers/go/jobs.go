package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"troupe.example/troupe"
)

// jobFields are the optional fields of the commands for jobs and workers.
type jobFields struct {
	AllowEmpty bool `json:"allow_empty"`
	UseDefault bool `json:"use_default"`
	Tenant     string
	DelayMs    time.Duration `json:"delay_ms"`
	StartAtMs  int64         `json:"start_at_ms"`
}

func (c *command) useJob(ctx context.Context, job *troupe.Job) (any, error) {
	if c.TimeoutMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.TimeoutMs*time.Millisecond)
		defer cancel()
	}
	switch c.Op {
	case "start":
		var parameters []byte
		if !c.UseDefault {
			parameters = []byte(c.Data)
		}
		options := troupe.RunOptions{Key: c.Key, Priority: c.Priority, AllowEmpty: c.AllowEmpty,
			Tenant: c.Tenant, Delay: c.DelayMs * time.Millisecond}
		if c.StartAtMs != 0 {
			options.At = time.UnixMilli(c.StartAtMs)
		}
		run, err := job.StartWith(ctx, parameters, options)
		if err != nil {
			return nil, err
		}
		return run.Key(), nil
	case "name":
		return job.Run(c.Key).Name(), nil
	case "wait":
		return job.Run(c.Key).Wait(ctx)
	case "result":
		result, err := job.Run(c.Key).Result(ctx, c.Task)
		return string(result), err
	case "is_cut":
		run := job.Run(c.Key)
		results, err := run.Results(ctx, "")
		answers := []bool{}
		for _, result := range results {
			answers = append(answers, run.IsCut(result))
		}
		return answers, err
	case "json":
		var value any
		err := job.Run(c.Key).JSON(ctx, "", &value)
		return value, err
	case "results":
		results, err := job.Run(c.Key).Results(ctx, c.Task)
		texts := []string{}
		for _, result := range results {
			texts = append(texts, string(result))
		}
		return texts, err
	}
	return nil, job.Run(c.Key).Cancel(ctx)
}

func (c *command) handleTask(ctx context.Context, task *troupe.Task) ([]byte, error) {
	c.task.Store(task)
	if task.Task == "stubborn" && task.Attempt == 1 {
		<-ctx.Done()
		return c.handle(context.Background(), "ignoring", fields{"data": "old"})
	}
	data := string(task.Payload)
	if data == "" {
		details, err := task.Describe(ctx, task.Task)
		if err != nil {
			return nil, err
		}
		data = string(details.Parameters)
	}
	if strings.HasPrefix(data, "deaf") && task.Attempt == 1 {
		ctx = context.Background()
	}
	result, err := c.handle(ctx, "task", fields{"data": data, "attempt": task.Attempt, "env": task.Env,
		"secrets": task.Secrets, "fire_time": task.FireTime, "date": task.Date})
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
