package troupe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe.example/troupe/api"
)

// The server's limits.
const (
	maxCallRuns        = 1000
	maxKeyBytes        = 256
	maxTenantBytes     = 64
	maxParametersBytes = 64 << 10
)

// maxCallBytes limits a call's JSON, so the call also passes a proxy that accepts up to 1 MiB.
const maxCallBytes = 1_000_000

// RunInput is one run of Job.StartMany. Its fields are the arguments of Job.StartWith.
type RunInput struct {
	Parameters []byte
	Options    RunOptions

	_ struct{} // A literal must name its fields, so that a release can add some.
}

// StartManyError is the error of Job.StartMany. errors.Is also tests its cause, such as ErrJobFull.
type StartManyError struct {
	Started []*Run // The runs of the first inputs, which have started.
	InDoubt []*Run // The runs of the next inputs, which may have started.

	progress string
	cause    error
}

func (e *StartManyError) Error() string { return fmt.Sprintf("%v (%s)", e.cause, e.progress) }

// Unwrap returns the cause.
func (e *StartManyError) Unwrap() error { return e.cause }

// StartMany starts a run for each input as StartWith does, but in few calls. It keeps their order.
// It first checks all keys, tenants and parameters. With an error, which is a *StartManyError, StartMany
// also returns the runs that have started.
func (j *Job) StartMany(ctx context.Context, inputs []RunInput) ([]*Run, error) {
	bulk := bulkStart{job: j, inputs: inputs, callRuns: maxCallRuns}
	// On a thin link, a call must still arrive within one member's share of the timeout.
	bulk.callBytes = batchLimit{count: smallBatchBytes, maximum: maxCallBytes,
		target: shorter(batchTarget, j.client.transport.timeout/membersPerTimeout/2)}
	err := bulk.prepare()
	for err == nil && bulk.started < len(inputs) {
		err = bulk.step(ctx)
	}
	if err != nil {
		failure := bulk.failure(err)
		return failure.Started, failure
	}
	return bulk.runs, nil
}

// bulkStart is one call of StartMany. The first `started` runs have started. The others before
// doubtEnd may have.
type bulkStart struct {
	job      *Job
	inputs   []RunInput
	runs     []*Run
	requests []api.TasksRunInputs

	started   int
	doubtEnd  int
	callRuns  int // The size of the next call.
	callBytes batchLimit
}

func (b *bulkStart) prepare() error {
	for i, input := range b.inputs {
		if err := input.check(); err != nil {
			return newError(ErrBadRequest, "input %d is invalid: %s", i, err.Detail)
		}
		run := b.job.Run(input.Options.keyOrRandom())
		one := input.Options.request(run, input.Parameters)
		b.runs = append(b.runs, run)
		b.requests = append(b.requests, api.TasksRunInputs{Key: one.Key, Parameters: one.Parameters,
			Priority: one.Priority, AllowEmpty: one.AllowEmpty, Tenant: one.Tenant, DelayMs: one.DelayMs,
			StartAtMs: one.StartAtMs, Labels: one.Labels, Costs: one.Costs, PatienceMs: one.PatienceMs})
	}
	return nil
}

func (r RunInput) check() *Error {
	switch {
	case len(r.Options.Key) > maxKeyBytes:
		return newError(ErrBadRequest, "the key has %d bytes; use at most %d", len(r.Options.Key), maxKeyBytes)
	case len(r.Options.Tenant) > maxTenantBytes:
		return newError(ErrBadRequest, "the tenant has %d bytes; use at most %d", len(r.Options.Tenant), maxTenantBytes)
	case len(r.Parameters) > maxParametersBytes:
		return newError(ErrBadRequest, "the parameters have %d bytes; at most %d are allowed, so pass a "+
			"reference to the data instead", len(r.Parameters), maxParametersBytes)
	}
	return r.Options.check()
}

// endOfCall returns the index of the first run that the next bulk call does not carry, and that
// call's size.
func (b *bulkStart) endOfCall() (end, size int) {
	const fieldBytes, labelBytes, escapedBytes = 220, 92, 6 // At most, for a run, a label or cost, and a byte of text.
	for end = b.started; end < len(b.requests) && end-b.started < b.callRuns; end++ {
		request := b.requests[end]
		bytes := fieldBytes + escapedBytes*(len(request.Key)+len(request.Tenant)) + len(request.Parameters)*4/3 +
			labelBytes*(len(request.Labels)+len(request.Costs))
		if end > b.started && size+bytes > b.callBytes.count {
			break
		}
		size += bytes
	}
	return end, size
}

// step makes a bulk call. If the server refuses that, StartWith starts the next run or explains why not.
func (b *bulkStart) step(ctx context.Context) error {
	end, size := b.endOfCall()
	tasks := api.Tasks{Caller: sessionless{b.job.client}, Component: b.job.Component}
	sentAt := time.Now()
	reply, err := tasks.StartRuns(ctx, api.TasksStartRunsParams{Job: b.job.Name, Runs: b.requests[b.started:end]})
	var refusal *Error
	switch sent := end - b.started; {
	case err == nil:
		b.callBytes.arrived(size, size, time.Since(sentAt))
		for _, isNew := range reply.Started {
			b.confirm(isNew)
		}
		if len(reply.Started) < sent { // The server reads a whole call, even if it has time for only a part.
			b.callRuns = len(reply.Started)
		}
		if b.callRuns += b.callRuns/4 + 1; b.callRuns > maxCallRuns {
			b.callRuns = maxCallRuns
		}
		return nil
	case errors.Is(err, ErrOutcomeUnknown):
		b.doubt(end)
		if isResultGone(err) { // The keys make another call safe.
			return nil
		}
		return err
	case !errors.As(err, &refusal) || refusal.Status == 0 || errors.Is(err, ErrUnavailable) || isOlderServer(err):
		return err
	default: // A gateway or a proxy may accept only smaller bodies.
		b.callRuns = (sent + 1) / 2
	}
	return b.startNext(ctx)
}

func (b *bulkStart) startNext(ctx context.Context) error {
	input := b.inputs[b.started]
	input.Options.Key = b.runs[b.started].key
	run, err := b.job.StartWith(ctx, input.Parameters, input.Options)
	if err == nil {
		b.confirm(run.isNew)
	} else if errors.Is(err, ErrOutcomeUnknown) {
		b.doubt(b.started + 1)
	}
	return err
}

func (b *bulkStart) confirm(isNew bool) {
	b.runs[b.started].isNew = isNew || b.inputs[b.started].Options.Key == ""
	b.started++
}

func (b *bulkStart) doubt(end int) {
	if end > b.doubtEnd {
		b.doubtEnd = end
	}
}

func (b *bulkStart) failure(cause error) *StartManyError {
	failure := &StartManyError{Started: b.runs[:b.started:b.started], cause: cause,
		progress: fmt.Sprintf("%d of %d runs of job %s have started", b.started, len(b.inputs), b.job.Name)}
	if b.doubtEnd > b.started {
		failure.InDoubt = b.runs[b.started:b.doubtEnd]
		failure.progress += fmt.Sprintf(", and the next %d may have", len(failure.InDoubt))
	}
	return failure
}
