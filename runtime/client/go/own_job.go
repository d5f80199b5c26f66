package troupe

import (
	"context"
	"encoding/json"
	"os"
	"regexp"

	"troupe.example/troupe/api"
)

// ownJobKey is the key of the job's name in the context of a task's handler.
type ownJobKey struct{}

var runMethods = regexp.MustCompile(`^/v1/recipes/[^/]+/(start_run|rerun|control)$`)

// withNow sets "now" if a task starts or repairs a run of its own job, because that run would
// otherwise wait for the task. It reports whether it has changed the call.
func withNow(ctx context.Context, call api.Call) (api.Call, bool) {
	job, _ := ctx.Value(ownJobKey{}).(string)
	job = orDefault(job, os.Getenv("TROUPE_JOB"))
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
