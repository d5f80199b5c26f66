package troupe

import (
	"context"
	"encoding/json"
	"os"
	"regexp"

	"troupe.example/troupe/api"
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

var runMethods = regexp.MustCompile(`^/v1/recipes/[^/]+/(start_run|rerun|control)$`)

// withNow sets "now" if a task starts or repairs a run of its own job, because that run would
// otherwise wait for the task. It reports whether it has changed the call.
func withNow(ctx context.Context, call api.Call) (api.Call, bool) {
	job, _ := ownTask(ctx)
	var fields map[string]any
	if job == "" || !runMethods.MatchString(call.Target) || json.Unmarshal(call.Body, &fields) != nil ||
		fields["job"] != job || fields["now"] != nil {
		return call, false
	}
	switch fields["action"] {
	case nil, "rerun", "skip_task", "mark_success":
		fields["now"] = true
		body, err := json.Marshal(fields)
		call.Body = body
		return call, err == nil
	}
	return call, false
}
