package troupe

import (
	"fmt"
	"strings"
	"testing"

	"troupe.example/troupe/api"
)

func TestRetargetWarnsOfALostLabel(t *testing.T) {
	ctx, client := connect(t)
	var warnings []string
	client.options.Logf = func(format string, arguments ...any) {
		warnings = append(warnings, fmt.Sprintf(format, arguments...))
	}
	half := api.Ptr[int64](50)
	for _, component := range []string{"", "config"} {
		warnings = nil
		config := api.Config{Caller: client, Component: component}
		must(config.Set(ctx, api.ConfigSetParams{Key: "k", Data: []byte("old")}))
		must(config.Stage(ctx, api.ConfigStageParams{Key: "k", Data: []byte("new"), Label: "canary"}))
		expect(t, config.Retarget(ctx, api.ConfigRetargetParams{Key: "k", Percent: half, Label: "canary"}), nil)
		for i := 0; i < 2; i++ {
			expect(t, config.Retarget(ctx, api.ConfigRetargetParams{Key: "k", Percent: half}), nil)
		}
		equal(t, len(warnings), 1)
		equal(t, strings.Contains(warnings[0], `the label "canary" from the rollout of k`), true)
		must(config.Abort(ctx, api.ConfigAbortParams{Key: "k"}))
	}
}
