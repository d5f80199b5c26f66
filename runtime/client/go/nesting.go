package troupe

import (
	"bytes"
	"runtime"
	"sync"
)

// nestedZnodes has the znodes that the running calls of WithLock hold, by goroutine. A context
// cannot carry them, because work may pass it to a goroutine for which it does not wait.
var nestedZnodes sync.Map

// goroutineID returns the number in the first line of a stack trace, "goroutine 7 [running]:".
func goroutineID() (id string, ok bool) {
	var trace [64]byte
	words := bytes.Fields(trace[:runtime.Stack(trace[:], false)])
	if len(words) < 3 || string(words[0]) != "goroutine" {
		return "", false
	}
	return string(words[1]), true
}

// enclosingZnodes returns the znodes that cannot be released before the caller returns.
func enclosingZnodes() []string {
	id, _ := goroutineID()
	found, _ := nestedZnodes.Load(id)
	znodes, _ := found.([]string)
	return znodes[:len(znodes):len(znodes)]
}

// enclose adds to enclosingZnodes of this goroutine, until the goroutine calls leave.
func enclose(znodes []string) (leave func()) {
	id, ok := goroutineID()
	if !ok {
		return func() {}
	}
	outer := enclosingZnodes()
	nestedZnodes.Store(id, append(outer, znodes...))
	if outer == nil {
		return func() { nestedZnodes.Delete(id) }
	}
	return func() { nestedZnodes.Store(id, outer) }
}
