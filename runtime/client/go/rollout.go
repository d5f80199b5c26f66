package troupe

// This file warns when a configuration rollout loses a part of its target
// (docs/recipes/configuration.md).

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"troupe.example/troupe/api"
)

// retargetWarning returns the warning for a call of the config recipe's retarget that leaves out a
// part of the current target. It returns "" for other calls, and if it cannot read the rollout.
func (c *Client) retargetWarning(ctx context.Context, call api.Call) string {
	const prefix, suffix = "/v1/recipes/", "/retarget"
	if !strings.HasSuffix(call.Target, suffix) || !strings.HasPrefix(call.Target, prefix) {
		return ""
	}
	escaped := strings.TrimSuffix(strings.TrimPrefix(call.Target, prefix), suffix)
	var given api.ConfigRetargetParams
	name, err := url.PathUnescape(escaped)
	if err != nil || json.Unmarshal(call.Body, &given) != nil || given.Label != "" && given.Percent != nil {
		return ""
	}
	found, err := c.findComponent(ctx, defaultComponent{name, "recipe.config", false}, "", errUnknownRecipe)
	if err != nil || found.Type != "recipe.config" {
		return ""
	}
	config := api.Config{Caller: sessionless{c}, Component: found.Name}
	before, err := config.Status(ctx, api.ConfigStatusParams{Key: given.Key})
	var removed string
	switch {
	case err == nil && given.Label == "" && before.Label != "":
		removed = fmt.Sprintf("label %q", before.Label)
	case err == nil && given.Percent == nil && before.Percent != 0:
		removed = fmt.Sprintf("percent %d", before.Percent)
	default:
		return ""
	}
	return "retarget has removed the " + removed + " from the rollout of " + given.Key +
		", so its subscribers lose the staged value; pass both Percent and Label"
}
