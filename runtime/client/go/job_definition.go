package troupe

import (
	"context"
	"time"

	"troupe.example/troupe/api"
)

// All libraries make the same definition, so programs in several languages can share a job.
const (
	definedTask      = "main"
	definedMaxActive = 3000 // The scheduler's limit.
	definedBacklog   = 100_000
)

// JobOptions are the optional settings of a job with one task.
type JobOptions struct {
	Timeout      time.Duration // Limits one attempt; by default unlimited.
	TotalTimeout time.Duration // Limits all attempts with their waits; by default unlimited.
	MaxAttempts  int           // By default 3.
	Backoff      time.Duration // Bounds the pause before the first retry; by default 1 s.
	MaxActive    int           // The runs that can be active at once; by default 3,000.
	Backlog      *int          // The runs that can wait beyond MaxActive; by default 100,000.

	MaxBackoff time.Duration          // Limits the doubling of that bound; by default a minute, or Backoff.
	Pool       string                 // The task counts against the limit that `troupe tasks pool` sets.
	UniqueKeys bool                   // A key starts no second run for 30 days.
	OnFailure  api.TasksFailureAction // Where a failed run is announced. Set at most one field.

	// TenantLimit is the number of runs that each tenant can have active; by default unlimited. Its other
	// runs wait, and delay no other tenant.
	TenantLimit int

	// Customize sets any other key of the job, or of its task in Tasks[0].
	Customize func(*api.TasksJob)

	_ struct{} // A literal must name its fields, so that a release can add some.
}

// Define creates or updates the job, with the one task "main". It is safe to repeat. It returns
// ErrBadVersion if a file or an operator has defined the job differently.
func (j *Job) Define(ctx context.Context, options JobOptions) error {
	if options.Timeout < 0 || options.TotalTimeout < 0 || options.Backoff < 0 || options.MaxAttempts < 0 ||
		options.MaxBackoff < 0 || options.MaxActive < 0 || options.TenantLimit < 0 ||
		options.Backlog != nil && *options.Backlog < 0 {
		return newError(ErrBadRequest, "the options of job %s must not be negative", j.Name)
	}
	job := options.definition(j.Name)
	for _, task := range job.Tasks {
		if exceeds(task.BackoffMs, task.MaxBackoffMs) { // The server cannot tell a minute from its default.
			return newError(ErrBadRequest, "job %s has a Backoff of %d ms, above its MaxBackoff of %d ms; "+
				"raise or omit MaxBackoff", j.Name, *task.BackoffMs, *task.MaxBackoffMs)
		}
		if exceeds(task.TimeoutMs, task.TotalTimeoutMs) && *task.TotalTimeoutMs != 0 {
			return newError(ErrBadRequest, "job %s has a Timeout of %d ms, above its TotalTimeout of %d ms; "+
				"raise TotalTimeout, or omit Timeout", j.Name, *task.TimeoutMs, *task.TotalTimeoutMs)
		}
	}
	_, err := j.tasks().DefineJob(ctx, api.TasksDefineJobParams{Job: job, ByProgram: api.Ptr(true)})
	return err
}

// exceeds is false if either value is omitted.
func exceeds(value, limit *int64) bool { return value != nil && limit != nil && *value > *limit }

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
	if o.TenantLimit != 0 {
		job.TenantLimit = api.Ptr(int64(o.TenantLimit))
	}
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
