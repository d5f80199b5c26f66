package troupe

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"testing"

	"troupe.example/troupe/api"
)

// serve runs a worker of the job until the test ends.
func serve(ctx context.Context, t *testing.T, job *Job, options WorkerOptions, handler TaskHandler) {
	running, stop := context.WithCancel(ctx)
	worker := start(func() error { return job.Work(running, options, handler) })
	t.Cleanup(func() { stop(); expect(t, worker(), nil) })
}

func TestKeyOfOtherParametersIsTaken(t *testing.T) {
	ctx, c := connect(t)
	job, options := c.Job("quote"), RunOptions{Key: "order:17"}
	expect(t, job.Define(ctx, JobOptions{}), nil)
	first := must(job.StartWith(ctx, []byte("Lima"), options))
	for _, same := range [][]byte{[]byte("Lima"), nil} {
		equal(t, must(job.StartWith(ctx, same, options)).IsNew(), false)
	}
	started, bulkErr := job.StartMany(ctx, []RunInput{{}, {Parameters: []byte("Oslo"), Options: options}, {}})
	equal(t, len(started), 1)
	for _, err := range []error{bulkErr, errorOf(job.StartWith(ctx, []byte{}, options))} {
		expect(t, err, ErrKeyTaken)
		var taken *KeyTakenError
		equal(t, errors.As(err, &taken), true)
		equal(t, taken.Run.Name(), first.Name())
	}
}

func TestOnlyNilParametersAreOmitted(t *testing.T) {
	ctx, c := connect(t)
	job := c.Job("echo")
	expect(t, job.Define(ctx, JobOptions{Customize: func(job *api.TasksJob) { job.Parameters = []byte("all") }}), nil)
	serve(ctx, t, job, WorkerOptions{}, func(_ context.Context, task *Task) ([]byte, error) { return task.Parameters() })
	for want, parameters := range map[string][]byte{"all": nil, "": {}} {
		runs := must(job.StartMany(ctx, []RunInput{{Parameters: parameters}}))
		for _, run := range append(runs, must(job.Start(ctx, parameters, StartOptions{}))) {
			equal(t, string(must(run.Result(ctx, ""))), want)
		}
	}
}

// At feature level 8, the server returns an incomplete result, and the library must refuse it.
func TestIncompleteResultCannotBeRead(t *testing.T) {
	const cut = "1\n[troupe: this result is cut: the command wrote 70002 bytes]\n"
	for _, level := range []string{"8", "9"} {
		t.Run(level, func(t *testing.T) {
			ctx, c := connect(t, "broadcast.max_level="+level)
			job, secrets := c.Job("partial"), t.TempDir()
			expect(t, os.WriteFile(secrets+"/PASSWORD", []byte("hunter2"), 0o600), nil)
			expect(t, job.Define(ctx, JobOptions{Customize: func(job *api.TasksJob) {
				job.Tasks = []api.TasksTask{{Name: "first"},
					{Name: "last", DependsOn: []string{"first"}, Secrets: []string{"PASSWORD"}}}
			}}), nil)
			serve(ctx, t, job, WorkerOptions{SecretsDir: secrets}, func(_ context.Context, task *Task) ([]byte, error) {
				if task.Task == "first" {
					return []byte("whole"), nil
				}
				return task.Parameters()
			})
			for result, reason := range map[string]string{cut: "wrote 70002 bytes", "as hunter2": "masked a secret"} {
				run := must(job.Start(ctx, []byte(result), StartOptions{}))
				for _, err := range []error{errorOf(run.Result(ctx, "")), errorOf(run.Results(ctx, "last")),
					run.JSON(ctx, "", new(any))} {
					expect(t, err, ErrIncompleteResult)
					mentions(t, err, reason)
				}
				equal(t, must(run.Wait(ctx)), RunSucceeded)
				equal(t, string(must(run.Result(ctx, "first"))), "whole")
			}
		})
	}
}

// The proxy adds the command, because only a leader of release 0.8.0 assigns one to a handler.
func TestHandlerDoesNotRunInPlaceOfCommand(t *testing.T) {
	ctx, direct := connect(t)
	relay := httputil.NewSingleHostReverseProxy(must(url.Parse(direct.options.Servers)))
	relay.ModifyResponse = func(response *http.Response) error {
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		body = bytes.ReplaceAll(body, []byte(`"command":""`), []byte(`"command":"true"`))
		response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), -1
		response.Header.Del("Content-Length")
		return err
	}
	proxy := httptest.NewServer(relay)
	t.Cleanup(proxy.Close)
	options := direct.options
	options.Servers = proxy.URL
	c := must(Connect(ctx, options))
	t.Cleanup(func() { c.Close() })
	job := c.Job("backup")
	expect(t, job.Define(ctx, JobOptions{MaxAttempts: 1}), nil)
	serve(ctx, t, job, WorkerOptions{}, func(context.Context, *Task) ([]byte, error) { return nil, nil })
	err := errorOf(must(job.Start(ctx, nil, StartOptions{})).Result(ctx, ""))
	expect(t, err, ErrRunFailed)
	mentions(t, err, "only `troupe worker --shell` runs")
}
