// The Go program; runner/programs.py describes the arguments.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"troupe.example/troupe"
)

func number(text string) int {
	value, err := strconv.Atoi(text)
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func check(ctx context.Context, job *troupe.Job, count int) error {
	runs := make([]*troupe.Run, count)
	for index := range runs {
		runs[index] = job.Run(fmt.Sprint("p", index+1))
	}
	results, err := job.Results(ctx, runs, "")
	for index, result := range results {
		if number(string(result)) != index+1 {
			return fmt.Errorf("verify: run %d has returned %q", index+1, result)
		}
	}
	return err
}

func play(client *troupe.Client, role string, count, setting int) (err error) {
	ctx, drain := context.WithCancel(context.Background())
	defer drain()
	var mutex sync.Mutex
	var started time.Time
	handled := 0
	meter := func() error {
		mutex.Lock()
		defer mutex.Unlock()
		if handled++; handled == 1 {
			started = time.Now()
		}
		if handled == count {
			fmt.Println(time.Since(started).Seconds())
			drain()
		}
		return nil
	}
	switch role {
	case "queue":
		queue := client.Queue("bench")
		queue.Prefetch = setting
		return queue.Consume(ctx, func(context.Context, troupe.Message) error { return meter() })
	case "topic":
		return client.Topic("bench").Consume(ctx, "bench", troupe.TopicConsumerOptions{},
			func(context.Context, troupe.Record) error { return meter() })
	case "lock":
		for cycle := 0; cycle < count && err == nil; cycle++ {
			err = client.WithLock(context.Background(), "bench", troupe.LockOptions{},
				func(context.Context, *troupe.Lock) error { return meter() })
		}
		return err
	case "work":
		return client.Job("bench").Work(ctx, troupe.WorkerOptions{Slots: setting},
			func(_ context.Context, task *troupe.Task) ([]byte, error) {
				parameters, err := task.Parameters()
				if err != nil {
					return nil, err
				}
				return bytes.TrimLeft(parameters, "0"), meter()
			})
	}
	return check(ctx, client.Job("bench"), count)
}

func main() {
	client, err := troupe.Connect(context.Background(), troupe.Options{Servers: os.Args[1]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if err := play(client, os.Args[2], number(os.Args[3]), number(os.Args[4])); err != nil {
		log.Fatal(err)
	}
}
