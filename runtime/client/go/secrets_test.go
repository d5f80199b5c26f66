package troupe

import (
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestMaskedStreamHidesEveryOccurrenceInAnyChunks(t *testing.T) {
	random, runs := rand.New(rand.NewSource(1)), regexp.MustCompile(`#+`)
	word := func(maxLength int) (text string) {
		for n := random.Intn(maxLength + 1); n > 0; n-- {
			text += string("ab"[random.Intn(2)])
		}
		return text
	}
	for round := 0; round < 3000; round++ {
		secrets, text := map[string]string{"A": word(5), "B": word(5)}, word(20)
		marked := []byte(text)
		for start := range text {
			for _, value := range secrets {
				if strings.HasPrefix(text[start:], value) {
					copy(marked[start:], strings.Repeat("#", len(value)))
				}
			}
		}
		stream, got := maskedStream{mask: newMask(secrets)}, ""
		for rest := text; rest != ""; {
			length := 1 + random.Intn(len(rest))
			got, rest = got+string(stream.feed([]byte(rest[:length]), false)), rest[length:]
		}
		if got += string(stream.feed(nil, true)); got != runs.ReplaceAllString(string(marked), "***") {
			t.Fatalf("%q with %v became %q", text, secrets, got)
		}
	}
}

func TestSecretNameCannotLeaveTheDirectory(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "outside")
	if err := os.WriteFile(outside, []byte("value"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readSecret(filepath.Join(filepath.Dir(outside), "secrets"), "../outside"); err == nil {
		t.Fatal("a file outside the directory was read")
	}
}
