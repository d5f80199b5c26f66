// Package troupetest starts temporary Troupe servers for an application's tests.
package troupetest

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"troupe.example/troupe/internal/temporary"
)

const startTimeout = time.Minute

// Server holds the addresses of a temporary server, each as HOST:PORT.
type Server struct {
	HTTP      string `json:"http"`
	ZooKeeper string `json:"zookeeper"`
	Native    string `json:"native"`
}

// Start runs "troupe run --temporary" until the test ends, and returns when the server serves.
// Each setting is a value for --set. The program is TROUPE_PROGRAM, or troupe in PATH. The test
// fails if the program is missing or does not start.
func Start(t testing.TB, settings ...string) Server {
	t.Helper()
	program := os.Getenv("TROUPE_PROGRAM")
	if program == "" {
		program = "troupe"
	}
	command := exec.Command(program, "run", "--temporary")
	for _, setting := range settings {
		command.Args = append(command.Args, "--set="+setting)
	}
	var log bytes.Buffer
	command.Stderr = &log
	output, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		t.Fatalf("cannot run %s: %v; install Troupe, or set TROUPE_PROGRAM to the program's path",
			program, err)
	}
	kill := func() { _ = command.Process.Kill() }
	stop := func() { kill(); _ = command.Wait() }
	deadline := time.AfterFunc(startTimeout, kill)
	defer deadline.Stop()
	var server Server
	if json.NewDecoder(output).Decode(&server) != nil {
		stop()
		t.Fatalf("%s run --temporary did not start:\n%s", program, &log)
	}
	t.Cleanup(stop)
	if !strings.Contains(strings.Join(settings, " "), "tokens_file") {
		t.Cleanup(temporary.Started(server.HTTP))
	}
	return server
}
