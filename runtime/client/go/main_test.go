package troupe

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"

	"troupe.example/troupe/troupetest"
)

const (
	checkoutProgram = "../../../build/release/bin/troupe"
	testToken       = "a-token-for-the-go-tests"
)

// TestMain chooses the server's program: TROUPE_PROGRAM, the checkout's build, or troupe in PATH.
func TestMain(m *testing.M) {
	candidates := []string{checkoutProgram, "troupe"}
	if program := os.Getenv("TROUPE_PROGRAM"); program != "" {
		candidates = []string{program}
	}
	for _, candidate := range candidates {
		if program, err := exec.LookPath(candidate); err == nil {
			os.Setenv("TROUPE_PROGRAM", program)
			os.Exit(m.Run())
		}
	}
	fmt.Fprintf(os.Stderr, "the tests need the server's program, and found none of %q; "+
		"run ./dev build in the checkout's root, install Troupe, or set TROUPE_PROGRAM\n", candidates)
	os.Exit(1)
}

// startServer starts an empty server that accepts testToken.
func startServer(t *testing.T, settings ...string) troupetest.Server {
	tokens := t.TempDir() + "/tokens"
	expect(t, os.WriteFile(tokens, []byte(testToken+" sasl:go\n"), 0o600), nil)
	return troupetest.Start(t, append(settings, "http.tokens_file="+tokens)...)
}

// startServerWithoutRecipes returns the HTTP address of a server that is still starting. It cannot
// use troupetest, because a temporary server has all recipes.
func startServerWithoutRecipes(t *testing.T) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	address := listener.Addr().String()
	expect(t, listener.Close(), nil)
	server := exec.Command(os.Getenv("TROUPE_PROGRAM"), "run", "testdata/no_recipes.yaml",
		"--set=http.listen="+address, "--set=node.data_dir="+t.TempDir())
	var log bytes.Buffer
	server.Stderr = &log
	expect(t, server.Start(), nil)
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		t.Log(&log)
	})
	return address
}
