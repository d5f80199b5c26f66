package troupe

// This file reads the outcomes of tasks, for the handles of runs and for a worker's tasks.

import (
	"context"

	"troupe.example/troupe/api"
)

// ErrIncompleteResult means that a task has succeeded, but its worker has cut the result at the size
// limit, or has masked a secret in it.
var ErrIncompleteResult = &Error{Code: "incomplete_result"}

// readOutcomes returns the outcomes of all pages, up to and with the first that has no result.
func readOutcomes(ctx context.Context, tasks api.Tasks,
	query api.TasksReadResultsParams) (all []api.TasksOutcome, _ error) {
	for {
		query.Offset = api.Ptr(int64(len(all)))
		page, err := tasks.ReadResults(ctx, query)
		if err != nil {
			return nil, err
		}
		for _, outcome := range page.Outcomes {
			if all = append(all, outcome); outcome.Code != "ok" {
				return all, nil
			}
		}
		if int64(len(all)) >= page.Total {
			return all, nil
		}
	}
}

// resultsIn returns the results, or the reason why an outcome has none.
func resultsIn(outcomes []api.TasksOutcome, err error) ([][]byte, error) {
	if err != nil {
		return nil, err
	}
	results := make([][]byte, len(outcomes))
	for i, outcome := range outcomes {
		if outcome.Code != "ok" {
			failure := &Error{Code: string(outcome.Code), Detail: outcome.Message}
			if outcome.Code == "run_failed" && outcome.Task != "" {
				failure.cause = &TaskFailure{outcome.Task, outcome.Error}
			}
			return nil, failure
		}
		results[i] = append([]byte{}, outcome.Result...) // Other waits may have the same reply.
	}
	return results, nil
}

// resultIn is resultsIn for a query that has exactly one outcome.
func resultIn(outcomes []api.TasksOutcome, err error) ([]byte, error) {
	results, err := resultsIn(outcomes, err)
	if err != nil {
		return nil, err
	}
	return results[0], nil
}
