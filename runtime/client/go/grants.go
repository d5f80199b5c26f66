package troupe

import (
	"encoding/json"
	"regexp"

	"troupe.example/troupe/api"
)

var grantMethods = regexp.MustCompile(`^/v1/recipes/[^/]+/(acquire|acquire_permits|assignment|enter|join|take)$`)

// isGrant reports whether the result of a call lasts only as long as its session. The Python and
// Java libraries list the same calls.
func isGrant(call api.Call) bool {
	found := grantMethods.FindStringSubmatch(call.Target)
	var fields map[string]any
	if found == nil || json.Unmarshal(call.Body, &fields) != nil {
		return false
	}
	switch found[1] {
	case "acquire": // The tokens of a rate limit outlast the session.
		return fields["locks"] != nil
	case "take":
		return fields["release_with_session"] == true
	}
	return true
}
