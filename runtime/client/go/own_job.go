package troupe

import (
	"context"
	"encoding/json"
	"os"
	"regexp"
	"strings"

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

var runMethods = regexp.MustCompile(`^/v1/recipes/[^/]+/(start_runs?|rerun|control)$`)

// withOwnJobFlag adds a flag to the call if a task starts or repairs a run of its own job, because
// that run would otherwise wait for the task.
func withOwnJobFlag(ctx context.Context, call api.Call) api.Call {
	job, _ := ownTask(ctx)
	var fields struct {
		Job      string      `json:"job"`
		Action   string      `json:"action"`
		Now      *bool       `json:"now"`
		FromTask *bool       `json:"from_task"`
		Delay    json.Number `json:"delay_ms"`
		StartAt  json.Number `json:"start_at_ms"`
	}
	if job == "" || !runMethods.MatchString(call.Target) || json.Unmarshal(call.Body, &fields) != nil ||
		fields.Job != job || fields.Now != nil || fields.FromTask != nil {
		return call
	}
	if orDefault(fields.Delay, "0") != "0" || orDefault(fields.StartAt, "0") != "0" {
		return call // A start time excludes "now".
	}
	if strings.HasSuffix(call.Target, "/start_run") || strings.HasSuffix(call.Target, "/start_runs") {
		return withFlag(call, "from_task")
	}
	switch fields.Action {
	case "", "rerun", "skip_task", "mark_success":
		return withFlag(call, "now")
	}
	return call
}

// withFlag sets a field of a call whose body is a JSON object.
func withFlag(call api.Call, name string) api.Call {
	var fields map[string]json.RawMessage
	if json.Unmarshal(call.Body, &fields) == nil {
		fields[name] = json.RawMessage("true")
		if body, err := json.Marshal(fields); err == nil {
			call.Body = body
		}
	}
	return call
}
