package troupe

import (
	"bytes"
	"errors"
	"fmt"

	"troupe.example/troupe/api"
)

// The scheduler's limits. It applies lower ones to the items of some tasks.
const (
	maxResultBytes = 64 << 10
	maxItems       = 2000
	maxItemsBytes  = 3 << 20
)

// outcome returns the report for a handler that has run to its end. An error after a successful
// return is permanent, because a retry would repeat the handler's effects.
func (t *Task) outcome(result []byte, err error) api.TasksReport {
	var report api.TasksReport
	if err == nil {
		err = t.mask.damageTo(result, t.Items, t.resultUse == "whole")
	}
	if err == nil {
		report = t.success(result)
		err = t.applyLimits(&report)
	}
	if err != nil {
		fmt.Fprintln(t, err)
		return t.failure(err)
	}
	return report
}

// applyLimits drops a large result that the scheduler would discard, and refuses any other excess.
func (t *Task) applyLimits(report *api.TasksReport) error {
	size := 0
	for _, item := range report.Items {
		size += len(item)
	}
	if len(report.Items) > maxItems || size > maxItemsBytes {
		return t.tooLarge(fmt.Sprintf("the items number %d and have %d bytes; at most %d with %d bytes",
			len(report.Items), size, maxItems, maxItemsBytes))
	}
	if len(report.Output) <= maxResultBytes {
		return nil
	}
	if t.resultUse == "none" {
		report.Output = nil
		return nil
	}
	return t.tooLarge(fmt.Sprintf("the result has %d bytes; at most %d", len(report.Output), maxResultBytes))
}

// logName adds the run's key if the run's name is the hash of that key.
func (t *Task) logName() string {
	if t.Key == "" || t.Run == "k-"+t.Key {
		return t.Name
	}
	return fmt.Sprintf("%s (key %q)", t.Name, t.Key)
}

func (t *Task) tooLarge(excess string) error {
	err := errors.New(excess + " are allowed, so store the data elsewhere and return its location")
	t.worker.client.options.Logf("troupe: task %s failed: %v", t.logName(), err)
	return &TaskError{Class: "result-too-large", Permanent: true, Err: err}
}

func (t *Task) success(result []byte) api.TasksReport {
	const note = "masked a secret in the result"
	report := api.TasksReport{State: "succeeded", Output: t.mask.apply(result), Items: t.Items}
	if !bytes.Equal(report.Output, result) {
		fmt.Fprintf(t, "\n[troupe: %s]\n", note)
		report.Note = note
	}
	return report
}

func (t *Task) failure(err error) api.TasksReport {
	classified, class := &TaskError{}, "error"
	errors.As(err, &classified)
	masked := errors.New(t.mask.applyToText(err.Error()))
	report := api.TasksReport{State: "failed", Retry: api.Ptr(!isPermanent(err)), Output: []byte(errorText(masked))}
	if later := (retryLaterError{}); !isPermanent(err) && errors.As(err, &later) {
		report.RetryAfterMs, class = api.Ptr(millisecondsUp(later.delay)), "RetryLater"
	}
	report.ErrorClass = t.mask.applyToText(orDefault(classified.Class, class))
	return report
}

// reportOutcome replaces an outcome that the server refuses by one that it takes.
func (t *Task) reportOutcome(outcome api.TasksReport) error {
	err := t.report(outcome)
	if !errors.Is(err, &Error{Code: "limit_exceeded"}) {
		return err
	}
	return t.report(t.failure(&TaskError{Class: "result-too-large", Permanent: true, Err: err}))
}
