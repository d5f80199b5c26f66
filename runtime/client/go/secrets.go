package troupe

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"
)

const maxSecretBytes = 64 << 10

var secretName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,127}$`)

// readSecret returns the content of the file name, without a final line end.
func readSecret(directory, name string) (string, error) {
	if !secretName.MatchString(name) {
		return "", fmt.Errorf("%.80q is not a valid name of a secret; use up to 128 letters, digits "+
			"and _, and no digit first", name)
	}
	if directory == "" {
		return "", fmt.Errorf("the task needs the secret %s; give the worker a SecretsDir", name)
	}
	path := filepath.Join(directory, name)
	info, err := os.Stat(path)
	if os.IsNotExist(err) || err == nil && !info.Mode().IsRegular() { // Opening a pipe could block.
		return "", fmt.Errorf("the secret %s is missing; create the file %s", name, path)
	}
	var content []byte
	if err == nil && info.Size() <= maxSecretBytes {
		content, err = os.ReadFile(path)
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the secret %s: %w", name, err)
	}
	if info.Size() > maxSecretBytes || !utf8.Valid(content) || bytes.IndexByte(content, 0) >= 0 {
		return "", fmt.Errorf("the secret %s must be UTF-8 text of at most %d bytes, without a zero "+
			"byte", path, maxSecretBytes)
	}
	value := string(content)
	if strings.HasSuffix(value, "\n") {
		value = strings.TrimSuffix(value[:len(value)-1], "\r")
	}
	return value, nil
}

// mask replaces each run of bytes that belong to occurrences of its values by ***.
type mask [][]byte

func newMask(secrets map[string]string) (m mask) {
	for _, value := range secrets {
		if value != "" {
			m = append(m, []byte(value))
		}
	}
	return m
}

func (m mask) apply(data []byte) []byte { return (&maskedStream{mask: m}).feed(data, true) }

func (m mask) applyToText(text string) string { return string(m.apply([]byte(text))) }

// maskedStream masks data that arrives in chunks. The output does not depend on where they end.
type maskedStream struct {
	mask    mask
	held    []byte // The next chunk could make these bytes a value.
	hidden  int    // So many of the next bytes belong to an occurrence that has begun.
	isInRun bool   // The previous byte was hidden.
}

func (s *maskedStream) feed(chunk []byte, isLast bool) (masked []byte) {
	if len(s.mask) == 0 {
		return chunk
	}
	for s.held = append(s.held, chunk...); len(s.held) > 0; s.held = s.held[1:] {
		for _, value := range s.mask {
			if !isLast && len(s.held) < len(value) && bytes.HasPrefix(value, s.held) {
				return masked
			}
			if len(value) > s.hidden && bytes.HasPrefix(s.held, value) {
				s.hidden = len(value)
			}
		}
		if s.hidden == 0 {
			masked = append(masked, s.held[0])
		} else if !s.isInRun {
			masked = append(masked, "***"...)
		}
		if s.isInRun = s.hidden > 0; s.isInRun {
			s.hidden--
		}
	}
	return masked
}
