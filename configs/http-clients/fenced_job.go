// Takes a lock, makes a fenced write and starts a job. Usage: go run fenced_job.go URL
package main

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"
)

type object = map[string]any

type client struct{ url, session string }

func (c client) call(method, route string, parameters object, results any) error {
	body, err := json.Marshal(parameters)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(method, c.url+"/v1/"+route, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.session != "" {
		request.Header.Set("Troupe-Session", c.session)
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode >= 300 {
		return fmt.Errorf("%s: %s", route, body)
	}
	if results == nil {
		return nil
	}
	return json.Unmarshal(body, results)
}

func run(url string) error {
	var session struct {
		Token     string
		TimeoutMs time.Duration `json:"timeout_ms"`
	}
	if err := (client{url: url}).call("POST", "sessions", object{}, &session); err != nil {
		return err
	}
	c := client{url, session.Token}
	defer c.call("DELETE", "sessions", object{}, nil) // Also releases the lock.
	go func() {
		for range time.Tick(session.TimeoutMs * time.Millisecond / 3) {
			if err := c.call("POST", "sessions/keepalive", object{}, nil); err != nil {
				log.Print(err)
			}
		}
	}()

	const lock = "/troupe/locks/report"
	var granted struct{ Locks []struct{ Token string } }
	// A new owner makes this call exclude the session's other calls. The same owner would re-enter.
	owner := make([]byte, 16)
	if _, err := rand.Read(owner); err != nil {
		return err
	}
	acquire := object{
		"locks": []object{{"path": lock}}, "owner": hex.EncodeToString(owner), "wait_ms": 30000,
	}
	if err := c.call("POST", "recipes/locks/acquire", acquire, &granted); err != nil {
		return err
	}
	token := granted.Locks[0].Token

	// The guard fails the transaction if the lock has been lost.
	if err := c.call("POST", "txn", object{"operations": []object{
		{"op": "guard", "path": lock, "token": token},
		{"op": "create", "path": "/reports/" + token, "data": "go", "parents": true},
	}}, nil); err != nil {
		return err
	}

	var started struct{ Run string }
	start := object{"job": "report", "key": token}
	if err := c.call("POST", "recipes/tasks/start_run", start, &started); err != nil {
		return err
	}
	fmt.Printf("token %s started run %s\n", token, started.Run)
	return nil
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run fenced_job.go URL")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
