package troupe

import (
	"sort"
	"time"

	"troupe.example/troupe/api"
)

// The server's limits on a run's placement.
const (
	maxRunLabels  = 16
	maxCostLabels = 64
	maxCost       = 10_000
	maxPatience   = 3653 * 24 * time.Hour
)

func (o RunOptions) hasPlacement() bool {
	return len(o.Labels) > 0 || len(o.Costs) > 0 || o.Patience != 0
}

func (o RunOptions) checkPlacement() *Error {
	switch {
	case len(o.Labels) > maxRunLabels:
		return newError(ErrBadRequest, "the run has %d labels; pass at most %d", len(o.Labels), maxRunLabels)
	case len(o.Costs) > maxCostLabels:
		return newError(ErrBadRequest, "the run has %d costs; pass at most %d", len(o.Costs), maxCostLabels)
	case o.Patience < 0 || o.Patience > maxPatience:
		return newError(ErrBadRequest, "the patience %v is invalid; pass zero to ten years", o.Patience)
	}
	for _, label := range o.Labels {
		if err := checkLabel(label); err != nil {
			return err
		}
	}
	for label, cost := range o.Costs {
		if err := checkLabel(label); err != nil {
			return err
		}
		if cost < 0 || cost > maxCost {
			return newError(ErrBadRequest, "the cost %d of %s is invalid; pass 0 to %d", cost, label, maxCost)
		}
	}
	return nil
}

func checkLabel(label string) *Error {
	if plainKey.MatchString(label) {
		return nil
	}
	return newError(ErrBadRequest, "the label %q is invalid; use 1 to 64 letters, digits, - and _", label)
}

func (o RunOptions) sortedCosts() []api.TasksAmount {
	var costs []api.TasksAmount
	for label, cost := range o.Costs {
		costs = append(costs, api.TasksAmount{Name: label, Amount: api.Ptr(cost)})
	}
	sort.Slice(costs, func(i, j int) bool { return costs[i].Name < costs[j].Name })
	return costs
}
