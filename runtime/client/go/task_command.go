package troupe

import (
	"context"
	"strings"

	"troupe.example/troupe/api"
)

const (
	unusedNote   = "the task's command is not run, because its labels have sent it to a handler"
	returnedNote = "a handler has returned the task, because its command needs `troupe worker --shell`"
)

// checkCommand returns returnedNote if the handler must not get the task, or "" if the task has no
// command. A leader before 0.6.0 assigns any task to the worker, so the worker checks each one.
func (t *Task) checkCommand(ctx context.Context, details api.TasksDescribeTaskResult) string {
	if details.Command == "" {
		return ""
	}
	note, advice := returnedNote, "set the worker's Jobs, or upgrade the servers"
	isSentHere := details.WorkerKind == "any"
	if details.WorkerKind == "" && len(t.worker.options.Labels) > 0 {
		defined, err := t.definition(ctx)
		if isSentHere = len(defined.Labels) > 0; err != nil {
			advice = "its labels cannot be read: " + err.Error()
		}
	}
	if isSentHere {
		note, advice = unusedNote, "remove the command, or change the labels"
	}
	if t.worker.lastWarning.Swap(t.Job+note) != t.Job+note {
		t.worker.client.options.Logf("troupe: task %s: %s; %s", t.Name, note, advice)
	}
	return note
}

// definition returns the task's entry in the run's revision of the job.
func (t *Task) definition(ctx context.Context) (api.TasksTask, error) {
	tasks := t.worker.calls(t.worker)
	run, err := tasks.DescribeRun(ctx, api.TasksDescribeRunParams{Job: t.Job, Run: t.Run})
	if err != nil || run.Summary == nil {
		return api.TasksTask{}, err
	}
	job, err := tasks.DescribeJob(ctx, api.TasksDescribeJobParams{Job: t.Job, Revision: &run.Summary.Revision})
	if err != nil || job.Definition == nil {
		return api.TasksTask{}, err
	}
	name, _, _ := strings.Cut(t.Task, "~")
	for _, defined := range job.Definition.Tasks {
		if defined.Name == name {
			return defined, nil
		}
	}
	return api.TasksTask{}, nil
}
