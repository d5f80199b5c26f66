package troupe

import (
	"context"
	"fmt"
	"time"

	"troupe.example/troupe/api"
)

// All libraries make the same definition, so programs in several languages can share a job.
const (
	definedTask      = "main"
	definedMaxActive = 3000 // The scheduler's limit.
	definedBacklog   = 100_000
)

const defaultMaxBackoffMs int64 = 60_000

// JobOptions are the optional settings of a job with one task.
type JobOptions struct {
	Timeout      time.Duration // Limits one attempt; by default unlimited.
	TotalTimeout time.Duration // Limits all attempts with their waits; by default unlimited.
	MaxAttempts  int           // By default 3.
	Backoff      time.Duration // Bounds the pause before the first retry; by default 1 s.
	MaxActive    int           // The runs that can be active at once; by default 3,000.
	Backlog      *int          // The runs that can wait beyond MaxActive; by default 100,000.

	MaxBackoff time.Duration          // Each retry doubles the bound up to this; by default a minute.
	Pool       string                 // The task counts against the limit that `troupe tasks pool` sets.
	UniqueKeys bool                   // A key starts no second run for 30 days.
	OnFailure  api.TasksFailureAction // Where a failed run is announced. Set at most one field.

	// Customize sets any other key of the job, or of its task in Tasks[0].
	Customize func(*api.TasksJob)

	_ struct{} // A literal must name its fields, so that a release can add some.
}

// Define creates or updates the job, with the one task "main". It is safe to repeat. It returns
// ErrBadVersion if a file or an operator has defined the job differently.
func (j *Job) Define(ctx context.Context, options JobOptions) error {
	if options.Timeout < 0 || options.TotalTimeout < 0 || options.Backoff < 0 || options.MaxAttempts < 0 ||
		options.MaxBackoff < 0 || options.MaxActive < 0 || options.Backlog != nil && *options.Backlog < 0 {
		return newError(ErrBadRequest, "the options of job %s must not be negative", j.Name)
	}
	job := options.definition(j.Name)
	for _, task := range job.Tasks {
		limit := *orDefault(task.MaxBackoffMs, api.Ptr(defaultMaxBackoffMs))
		if task.BackoffMs != nil && *task.BackoffMs > limit {
			j.client.warnOnce(fmt.Sprintf("job %s has a backoff of %d ms, but its retries wait at most %d ms; "+
				"raise MaxBackoff", j.Name, *task.BackoffMs, limit))
		}
		total := *orDefault(task.TotalTimeoutMs, new(int64))
		if task.TimeoutMs != nil && total > 0 && *task.TimeoutMs > total {
			j.client.warnOnce(fmt.Sprintf("job %s has a timeout of %d ms, but its task ends after %d ms; "+
				"raise TotalTimeout", j.Name, *task.TimeoutMs, total))
		}
	}
	_, err := j.tasks().DefineJob(ctx, api.TasksDefineJobParams{Job: job, ByProgram: api.Ptr(true)})
	return err
}

func (o JobOptions) definition(name string) *api.TasksJob {
	task := api.TasksTask{Name: definedTask, TimeoutMs: api.Ptr(millisecondsUp(o.Timeout)),
		TotalTimeoutMs: api.Ptr(millisecondsUp(o.TotalTimeout)), Pool: o.Pool}
	if o.MaxAttempts != 0 {
		task.MaxAttempts = api.Ptr(int64(o.MaxAttempts))
	}
	if o.Backoff != 0 {
		task.BackoffMs = api.Ptr(millisecondsUp(o.Backoff))
	}
	if o.MaxBackoff != 0 {
		task.MaxBackoffMs = api.Ptr(millisecondsUp(o.MaxBackoff))
	}
	job := &api.TasksJob{Name: name, Tasks: []api.TasksTask{task},
		MaxActive: api.Ptr(int64(orDefault(o.MaxActive, definedMaxActive))),
		Backlog:   api.Ptr(int64(*orDefault(o.Backlog, api.Ptr(definedBacklog))))}
	if o.UniqueKeys {
		job.UniqueKeys = api.Ptr(true)
	}
	if o.OnFailure != (api.TasksFailureAction{}) {
		job.OnFailure = &o.OnFailure
	}
	if o.Customize != nil {
		o.Customize(job)
	}
	return job
}

// Work is Client.Work for the tasks of this job only.
func (j *Job) Work(ctx context.Context, options WorkerOptions, handler TaskHandler) error {
	if len(options.Jobs) > 0 || options.Component != "" {
		return newError(ErrBadRequest, "the handle of job %s chooses the worker's Jobs and Component; "+
			"omit them, or call Client.Work", j.Name)
	}
	options.Jobs, options.Component = []string{j.Name}, j.Component
	return j.client.Work(ctx, options, handler)
}
