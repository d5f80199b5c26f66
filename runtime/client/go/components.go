package troupe

// This file finds the component for a helper or a generated call (docs/use/finding-recipes.md).

import (
	"context"
	"net/http"
	"net/url"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe.example/troupe/api"
)

type component struct {
	Name  string `json:"component"`
	Type  string `json:"type"`
	Mount string `json:"mount"`
}

// defaultComponent describes the component that a caller means if it names none.
type defaultComponent struct {
	name, recipeType string
	prefersType      bool // Another plugin under the name counts only if the server lacks the recipe.
}

// components has a client's choices. A choice never changes, and a failed search is repeated.
type components struct {
	chosen sync.Map                    // A component for each defaultComponent.
	locks  atomic.Pointer[[]component] // Nil before the first lock with a whole path.

	searching chan struct{} // A mutex for which a call can stop waiting.
}

var (
	defaultLocks     = defaultComponent{"locks", "recipe.lock", true}
	errUnknownRecipe = &Error{Code: "unknown_recipe"}
	errBadPath       = &Error{Code: "bad_path"}
)

// withComponent puts the component that the client has found into the target of a call.
func (c *Client) withComponent(ctx context.Context, call api.Call) (api.Call, error) {
	if call.RecipeType == "" {
		return call, nil
	}
	const prefix = "/v1/recipes/"
	escaped, method, _ := strings.Cut(strings.TrimPrefix(call.Target, prefix), "/")
	name, err := url.PathUnescape(escaped)
	if err != nil {
		return call, newError(ErrBadRequest, "the target %s is invalid: %w", call.Target, err)
	}
	found, err := c.findComponent(ctx, defaultComponent{name, call.RecipeType, false},
		"the field Component", errUnknownRecipe)
	call.Target = prefix + url.PathEscape(found.Name) + "/" + method
	return call, err
}

// findComponent returns the component with the default name, else the only one of its type. Among
// several others, it returns an error of the given kind, which recommends option.
func (c *Client) findComponent(ctx context.Context, wanted defaultComponent, option string,
	kind *Error) (component, error) {
	if chosen, ok := c.components.chosen.Load(wanted); ok {
		return chosen.(component), nil
	}
	// The list is costly for the server, so concurrent first calls wait for one search, within limits.
	limit := time.NewTimer(c.transport.timeout / membersPerTimeout)
	defer limit.Stop()
	select {
	case c.components.searching <- struct{}{}:
		defer func() { <-c.components.searching }()
	case <-limit.C:
	case <-ctx.Done():
	}
	if chosen, ok := c.components.chosen.Load(wanted); ok {
		return chosen.(component), nil
	}
	candidates, err := c.candidates(ctx, wanted)
	if err != nil {
		return component{}, err
	}
	found := candidates[0]
	var listed []string
	for _, candidate := range candidates {
		if candidate.Name == wanted.name {
			found = candidate
		}
		listed = append(listed, candidate.Name+" at "+candidate.Mount)
	}
	if found.Name != wanted.name && len(candidates) > 1 {
		return component{}, newError(kind, "the server has several components of type %s, and none "+
			"is called %s; choose one with %s: %s", wanted.recipeType, wanted.name, option,
			strings.Join(listed, ", "))
	}
	chosen, _ := c.components.chosen.LoadOrStore(wanted, found)
	return chosen.(component), nil
}

// findLock returns the component and the whole path of a lock.
func (c *Client) findLock(ctx context.Context, name string) (_, path string, _ error) {
	if !strings.HasPrefix(name, "/") {
		found, err := c.findComponent(ctx, defaultLocks, "the lock's whole path", errBadPath)
		return found.Name, found.Mount + "/" + name, err
	}
	for isFresh := false; ; isFresh = true {
		var mounts []string
		if known := c.components.locks.Load(); known != nil {
			for _, candidate := range *known {
				if strings.HasPrefix(name, candidate.Mount+"/") {
					return candidate.Name, name, nil
				}
				mounts = append(mounts, candidate.Mount)
			}
		}
		if isFresh {
			return "", "", newError(errBadPath,
				"the lock %q must be a path below one of the server's lock mounts %v", name, mounts)
		}
		// A reload of the server may have added the mount.
		candidates, err := c.candidates(ctx, defaultLocks)
		if err != nil {
			return "", "", err
		}
		c.components.locks.Store(&candidates)
	}
}

// candidates returns at least one component, which need not be running.
func (c *Client) candidates(ctx context.Context, wanted defaultComponent) ([]component, error) {
	var list struct {
		Configured []component `json:"configured"`
	}
	call := api.Call{Method: http.MethodGet, Target: "/v1/recipes"}
	if _, err := c.send(ctx, request{Call: call}, &list); err != nil {
		return nil, err
	}
	var typed, named []component
	for _, listed := range list.Configured {
		if listed.Type == wanted.recipeType {
			typed = append(typed, listed)
		}
		if listed.Name == wanted.name {
			named = append(named, listed)
		}
	}
	if len(named) > 0 && (!wanted.prefersType || len(typed) == 0) {
		return named, nil
	} else if len(typed) == 0 {
		return nil, newError(errUnknownRecipe, "the server runs no %s; add one to its "+
			"deployment file, as in configs/single.yaml", wanted.recipeType)
	}
	sort.Slice(typed, func(i, j int) bool { return typed[i].Name < typed[j].Name })
	return typed, nil
}
