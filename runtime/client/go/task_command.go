package troupe

import (
	"context"
	"strings"

	"troupe.example/troupe/api"
)

const unusedNote = "the task's command is not run, because its labels have sent it to a handler"

// checkCommand warns of a command that the handler does not run, and returns the note for the
// task's reports. That is "" if the task has no command.
func (t *Task) checkCommand(details api.TasksDescribeTaskResult) string {
	if details.Command == "" {
		return ""
	}
	if t.worker.warnedJob.Swap(t.Job) != t.Job {
		t.worker.client.options.Logf("troupe: task %s: %s; remove the command, or change the labels", t.Name, unusedNote)
	}
	return unusedNote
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
