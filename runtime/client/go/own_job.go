package troupe

import (
	"context"
	"os"
)

// ownTaskKey is the key of the *Task in the context of its handler.
type ownTaskKey struct{}

// ownTask returns the job and the assignment of the handler or the command that makes a call, if any.
func ownTask(ctx context.Context) (job, assignment string) {
	if task, ok := ctx.Value(ownTaskKey{}).(*Task); ok {
		return task.Job, task.Name
	}
	job, run, task := os.Getenv("TROUPE_JOB"), os.Getenv("TROUPE_RUN"), os.Getenv("TROUPE_TASK")
	if job == "" || run == "" || task == "" {
		return job, ""
	}
	return job, job + "." + run + "." + task
}
