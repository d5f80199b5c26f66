// Package api has typed calls for the server's routes and for the shipped recipes, and the code on
// which generated calls rest. The manual is docs/use/generating-clients.md in Troupe's repository.
package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"time"
)

// The server ends a wait without a limit after a year.
const maxWaitMs = 365 * 86_400_000

// A Call is one request to the HTTP API.
type Call struct {
	Method       string
	Target       string        // The escaped path and query.
	Body         []byte        // JSON, or nil.
	NeedsSession bool          // The route fails without a session.
	Keyed        bool          // The route takes an Idempotency-Key, which makes a retry safe.
	Wait         time.Duration // How long the server may wait before it answers.
	RecipeType   string        // If set, the server finds the component; Target has the default.
}

// A Caller sends a call to an ensemble, and returns the body of the successful response.
type Caller interface {
	Invoke(ctx context.Context, call Call) ([]byte, error)
}

// Empty is the value of a field that has no content, such as a Void member of a union.
type Empty struct{}

// Ptr returns a pointer for an optional field. A nil field has the server's default.
func Ptr[T any](value T) *T { return &value }

// Recipe returns the route of a recipe's method.
func Recipe(component, method string, needsSession bool) Call {
	target := "/v1/recipes/" + url.PathEscape(component) + "/" + url.PathEscape(method)
	return Call{Method: "POST", Target: target, NeedsSession: needsSession, Keyed: true}
}

// DefaultRecipe is Recipe for a caller that names no component.
func DefaultRecipe(defaultName, recipeType, method string, needsSession bool) Call {
	call := Recipe(defaultName, method, needsSession)
	call.RecipeType = recipeType
	return call
}

// Send calls a route and decodes its result. The fields of params fill the {names} in the route's
// target. The remaining fields become the query of a GET, and otherwise the body.
func Send[Result any](ctx context.Context, caller Caller, route Call, params any) (Result, error) {
	var result Result
	call, err := withParams(route, params)
	if err != nil {
		return result, fmt.Errorf("troupe: %s %s: %w", route.Method, route.Target, err)
	}
	body, err := caller.Invoke(ctx, call)
	if _, ignored := any(result).(Empty); err != nil || ignored {
		return result, err
	}
	if err := Unmarshal(body, &result); err != nil {
		return result, fmt.Errorf("troupe: the result of %s does not fit: %w", call.Target, err)
	}
	return result, nil
}

// Do is Send for a route without a result.
func Do(ctx context.Context, caller Caller, route Call, params any) error {
	_, err := Send[Empty](ctx, caller, route, params)
	return err
}

func withParams(call Call, params any) (_ Call, err error) {
	fields, _ := encode(reflect.ValueOf(params)).(map[string]any)
	if ms, ok := fields["wait_ms"].(int64); ok {
		if ms < 0 || ms > maxWaitMs {
			ms = maxWaitMs
		}
		call.Wait = time.Duration(ms) * time.Millisecond
	}
	query := url.Values{}
	for name, value := range fields {
		if place := "{" + name + "}"; strings.Contains(call.Target, place) {
			segment := fmt.Sprint(value)
			if segment == "" || segment == "." || segment == ".." {
				return call, fmt.Errorf("%s must be a name, not %q", name, segment)
			}
			call.Target = strings.Replace(call.Target, place, url.PathEscape(segment), 1)
			delete(fields, name)
		} else if call.Method == "GET" {
			query.Set(name, fmt.Sprint(value))
		}
	}
	if len(query) > 0 {
		call.Target += "?" + strings.ReplaceAll(query.Encode(), "+", "%20")
	} else if len(fields) > 0 {
		call.Body, err = json.Marshal(fields)
	}
	return call, err
}
