package troupe

import (
	"encoding/base64"
	"errors"
	"os"
	"regexp"
	"strings"
	"sync/atomic"

	"troupe.example/troupe/internal/temporary"
)

var tokenPattern = regexp.MustCompile(`^[!-~]+$`)

// login holds the client's password or token.
type login struct {
	file   string                 // Empty unless the token comes from a file.
	header atomic.Pointer[string] // The value of Authorization; empty without credentials.
}

func (l *login) configure(o Options) error {
	if o.Token != "" && o.TokenFile != "" || o.User != "" && o.Token+o.TokenFile != "" {
		return newError(ErrBadRequest, "set only one of Token, TokenFile and User")
	}
	if o.Password != "" && o.User == "" {
		return newError(ErrBadRequest, "a Password needs a User")
	}
	if o.Token+o.TokenFile+o.User == "" && !temporary.HasForeignToken(o.Servers) {
		o.Token, o.TokenFile = os.Getenv("TROUPE_AUTH_TOKEN"), os.Getenv("TROUPE_AUTH_TOKEN_FILE")
	}
	header := ""
	switch {
	case o.Token != "":
		return l.setToken(o.Token)
	case o.TokenFile != "":
		l.file = o.TokenFile
		return l.readFile()
	case o.User != "":
		header = "Basic " + base64.StdEncoding.EncodeToString([]byte(o.User+":"+o.Password))
	}
	l.header.Store(&header)
	return nil
}

func (l *login) setToken(token string) error {
	if token = strings.TrimSpace(token); !tokenPattern.MatchString(token) {
		return newError(ErrBadRequest, "a token must be one word of printable ASCII characters")
	}
	header := "Bearer " + token
	l.header.Store(&header)
	return nil
}

func (l *login) readFile() error {
	token, err := os.ReadFile(l.file)
	if err != nil { // The error omits the file's name, which may be a misplaced token.
		return newError(ErrBadRequest, "the token file cannot be read: %w", errors.Unwrap(err))
	}
	return l.setToken(string(token))
}

// renew reads the token file again, and reports whether it has another token than the rejected one.
func (l *login) renew(rejected string) bool {
	info, err := os.Stat(l.file)
	return err == nil && info.Mode().IsRegular() && l.readFile() == nil &&
		*l.header.Load() != rejected
}
