package troupe

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"regexp"
	"sort"
	"time"
	"unicode/utf8"

	"troupe.example/troupe/api"
)

// ErrJobFull matches the error of a start that exceeds the job's max_active and backlog. The Code of
// that error is quota_exceeded.
var ErrJobFull = &Error{Code: "job_full"}

// ErrKeyTaken means that the key of a start belongs to a run that has other parameters, or that was
// cancelled. errors.As finds its *KeyTakenError.
var ErrKeyTaken = &Error{Code: "key_taken"}

// KeyTakenError is the cause of ErrKeyTaken, in the errors of a Job.
type KeyTakenError struct {
	Run *Run // Holds the key until it is deleted.
}

func (e *KeyTakenError) Error() string { return e.Run.String() + " holds the key" }

var plainKey = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,64}$`)

// Job is a job of the scheduler. Change its fields before its first use. api.Tasks has the other
// methods.
type Job struct {
	Name      string
	Component string // If it is empty, the server finds the component.

	client *Client
}

// StartOptions are the settings of Job.Start. RunOptions has all settings of a run.
type StartOptions struct {
	Key      string
	Priority *int
}

// RunOptions are the optional settings of a run.
type RunOptions struct {
	// Key is any text of up to 256 bytes; by default random. If it has a run already, StartWith
	// returns that run unchanged, or ErrKeyTaken.
	Key      string
	Priority *int // From 0 to 9, highest first. It replaces the priorities of the run's tasks.

	Tenant string        // In the job's backlog, the tenants take turns.
	Delay  time.Duration // The run starts no earlier than after this time.
	At     time.Time     // The run starts no earlier than at this time. Set only Delay or At.

	Labels []string // Only a worker that has all of them gets the run.
	// Costs has 0 to 10,000 for each label of a worker, and replaces the costs of the run's tasks. Other
	// workers cost 10,000. A job's waiting runs can have 32 combinations of Labels, Costs and
	// Patience, so state costs by region, not for each run.
	Costs map[string]int64
	// For this time after it is due, the run waits for a worker of the lowest cost. Then it takes any.
	Patience time.Duration

	_ struct{} // A literal must name its fields, so that a release can add some.
}

// Job returns the handle of a job. It sends no request.
func (c *Client) Job(name string) *Job { return &Job{Name: name, client: c} }

// Run returns the handle of the run that was started with key. It sends no request.
func (j *Job) Run(key string) *Run {
	name := "k-" + key
	if !plainKey.MatchString(key) {
		hash := sha256.Sum256([]byte(key))
		name = "h-" + hex.EncodeToString(hash[:16])
	}
	return &Run{job: *j, key: key, name: name}
}

func (j *Job) tasks() api.Tasks { return api.Tasks{Caller: j.client, Component: j.Component} }

// Start is StartWith for a run that needs at most a key and a priority.
func (j *Job) Start(ctx context.Context, parameters []byte, options StartOptions) (*Run, error) {
	return j.StartWith(ctx, parameters, RunOptions{Key: options.Key, Priority: options.Priority})
}

// StartWith starts a run. With nil parameters, the run has those of the job. Other empty
// parameters stay empty. With ErrOutcomeUnknown, StartWith also returns the handle, whose key makes
// another start safe.
func (j *Job) StartWith(ctx context.Context, parameters []byte, options RunOptions) (*Run, error) {
	if err := options.check(); err != nil {
		return nil, err
	}
	run := j.Run(options.keyOrRandom())
	tasks := api.Tasks{Caller: sessionless{j.client}, Component: j.Component}
	reply, err := tasks.StartRun(ctx, options.request(run, parameters))
	if isResultGone(err) { // The run has started.
		reply, err = api.TasksStartRunResult{}, nil
	}
	var problem *Error
	switch {
	case errors.Is(err, ErrOutcomeUnknown):
		return run, newError(ErrOutcomeUnknown, "%v may have started; start it again with the key %s (%w)",
			run, run.key, withoutCode(ctx, err))
	case errors.Is(err, ErrUnavailable):
		return nil, newError(ErrUnavailable, "%v was not started: the request was not sent, or no member "+
			"accepted it (%w)", run, err)
	case errors.As(err, &problem) && problem.Code == ErrKeyTaken.Code:
		problem.cause = &KeyTakenError{run}
		return nil, err
	case err != nil:
		return nil, err
	}
	run.isNew = reply.Started || options.Key == ""
	return run, nil
}

func (o RunOptions) keyOrRandom() string {
	if o.Key == "" {
		return randomID()
	}
	return o.Key
}

// checkPriority is needed because the server reads -1 as "not set".
func checkPriority(priority int) *Error {
	if priority < 0 || priority > 9 {
		return newError(ErrBadRequest, "the priority %d is invalid; pass 0 (lowest) to 9 (highest)", priority)
	}
	return nil
}

func (o RunOptions) check() *Error {
	if o.Priority != nil {
		if err := checkPriority(*o.Priority); err != nil {
			return err
		}
	}
	switch {
	case o.Delay != 0 && !o.At.IsZero():
		return newError(ErrBadRequest, "a run has a delay or a start time; set only one of Delay and At")
	case !utf8.ValidString(o.Key): // JSON would give different keys the same text.
		return newError(ErrBadRequest, "%q is not a valid key, because it is not UTF-8", o.Key)
	}
	return nil
}

func (o RunOptions) request(run *Run, parameters []byte) api.TasksStartRunParams {
	request := api.TasksStartRunParams{Job: run.job.Name, Key: run.key, Parameters: parameters, Tenant: o.Tenant,
		Labels: o.Labels}
	for label, cost := range o.Costs {
		request.Costs = append(request.Costs, api.TasksAmount{Name: label, Amount: api.Ptr(cost)})
	}
	sort.Slice(request.Costs, func(i, j int) bool { return request.Costs[i].Name < request.Costs[j].Name })
	if o.Patience != 0 {
		request.PatienceMs = api.Ptr(millisecondsUp(o.Patience))
	}
	if o.Priority != nil {
		request.Priority = api.Ptr(int64(*o.Priority))
	}
	if parameters != nil && len(parameters) == 0 {
		request.AllowEmpty = api.Ptr(true)
	}
	if o.Delay > 0 { // A negative delay is the rest of a time that has passed.
		request.DelayMs = api.Ptr(millisecondsUp(o.Delay))
	}
	if o.At.Unix() > 0 { // An earlier time has passed.
		request.StartAtMs = api.Ptr(o.At.Add(time.Millisecond - 1).UnixMilli())
	}
	return request
}

// millisecondsUp rounds up, so that nothing happens early, and no short time becomes "none".
func millisecondsUp(duration time.Duration) int64 {
	if duration%time.Millisecond > 0 {
		return duration.Milliseconds() + 1
	}
	return duration.Milliseconds()
}

// withoutCode keeps err from matching ErrUnavailable, which promises that nothing has changed.
func withoutCode(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.New(err.Error())
}
