// Package temporary tells clients which tokens a server of the package troupetest cannot know.
package temporary

import (
	"os"
	"strings"
	"sync"
)

var foreign sync.Map // From a server's address to the token variables at its start.

func variables() [2]string {
	return [2]string{os.Getenv("TROUPE_AUTH_TOKEN"), os.Getenv("TROUPE_AUTH_TOKEN_FILE")}
}

// Started notes that the environment's token is older than this server. Call ended when it ends.
func Started(address string) (ended func()) {
	foreign.Store(address, variables())
	return func() { foreign.Delete(address) }
}

// HasForeignToken reports whether the environment's token is meant for another server.
func HasForeignToken(server string) bool {
	older, _ := foreign.Load(strings.TrimPrefix(server, "http://"))
	return older == variables()
}
