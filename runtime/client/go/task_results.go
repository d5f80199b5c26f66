package troupe

// This file reads the replies of describe_task, for the handles of runs and for a worker's tasks.

import (
	"context"
	"errors"
	"regexp"

	"troupe.example/troupe/api"
)

// ErrIncompleteResult means that a task has succeeded, but its worker has cut the result at the size
// limit, or has masked a secret in it.
var ErrIncompleteResult = &Error{Code: "incomplete_result"}

// cutLine ends a result that `troupe worker` has cut.
var cutLine = regexp.MustCompile(`\n\[troupe: this result is cut: ([^\n]+)\]\n\z`)

// requireWholeResult makes the check that a server makes only from feature level 9.
func requireWholeResult(task api.TasksDescribeTaskParams, details api.TasksDescribeTaskResult) error {
	var reason string
	if line := cutLine.FindSubmatch(details.Result); line != nil {
		reason = string(line[1]) + "; store large data elsewhere, and return its location"
	} else if details.ResultMasked {
		reason = "its worker has masked a secret in it; leave the value out, or move it from `secrets` to " +
			"`env` if it is not secret"
	} else {
		return nil
	}
	return newError(ErrIncompleteResult, "the result of task %s of run %s of job %s is incomplete: %s",
		task.Task, task.Run, task.Job, reason)
}

// describeWithResult returns a task whose result is whole, or an error.
func describeWithResult(ctx context.Context, tasks api.Tasks,
	task api.TasksDescribeTaskParams) (api.TasksDescribeTaskResult, error) {
	details, err := tasks.DescribeTask(ctx, task)
	if err == nil {
		err = requireWholeResult(task, details)
	}
	if err != nil {
		return api.TasksDescribeTaskResult{}, err
	}
	return details, nil
}

// describeIgnoringResult also succeeds if the task's result is incomplete.
func describeIgnoringResult(ctx context.Context, tasks api.Tasks,
	task api.TasksDescribeTaskParams) (api.TasksDescribeTaskResult, error) {
	details, err := tasks.DescribeTask(ctx, task)
	if errors.Is(err, ErrIncompleteResult) { // Only a server that has this error knows the field.
		task.WithoutResult = api.Ptr(true)
		return tasks.DescribeTask(ctx, task)
	}
	return details, err
}
