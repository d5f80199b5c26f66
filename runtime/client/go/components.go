package troupe

// The server chooses the component of a call that names none (docs/use/finding-recipes.md). Only a lock
// needs to know that choice, because its path begins with the component's mount.

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"troupe.example/troupe/api"
)

type lockComponent struct {
	Name  string `json:"component"`
	Mount string `json:"mount"`
}

// findLock returns the component and the whole path of a lock.
func (c *Client) findLock(ctx context.Context, name string) (_, path string, err error) {
	if !strings.HasPrefix(name, "/") {
		found := c.defaultLocks.Load()
		if found == nil {
			if found, err = c.resolveLocks(ctx, ""); err != nil {
				return "", "", err
			}
			c.defaultLocks.Store(found)
		}
		return found.Name, found.Mount + "/" + name, nil
	}
	for end := strings.LastIndex(name, "/"); end > 0; end = strings.LastIndex(name[:end], "/") {
		if component, ok := c.lockMounts.Load(name[:end]); ok {
			return component.(string), name, nil
		}
	}
	found, err := c.resolveLocks(ctx, "?path="+strings.ReplaceAll(url.QueryEscape(name), "+", "%20"))
	return found.Name, name, err
}

func (c *Client) resolveLocks(ctx context.Context, query string) (*lockComponent, error) {
	call := api.Call{Method: http.MethodGet, Target: "/v1/recipes/locks" + query, RecipeType: "recipe.lock"}
	found := &lockComponent{}
	_, err := c.send(ctx, request{Call: call}, found)
	if err == nil {
		c.lockMounts.Store(found.Mount, found.Name)
	}
	return found, err
}
