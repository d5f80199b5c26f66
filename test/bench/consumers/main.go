// The Go consumer; runner/consumers.py describes the arguments.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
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

func main() {
	client, err := troupe.Connect(context.Background(), troupe.Options{Servers: os.Args[1]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	count, handled := number(os.Args[2]), 0
	queue := client.Queue("bench")
	queue.Prefetch = number(os.Args[3])
	ctx, drain := context.WithCancel(context.Background())
	defer drain()
	var started time.Time
	err = queue.Consume(ctx, func(context.Context, troupe.Message) error {
		if handled++; handled == 1 {
			started = time.Now()
		}
		if handled == count {
			fmt.Println(time.Since(started).Seconds())
			drain()
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
