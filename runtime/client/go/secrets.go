package troupe

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sort"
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

var wordGap = regexp.MustCompile(`[ \t\n]+`)

// Escaped line ends count too, because a JSON key file holds a whole PEM key in one string.
var secretLineEnd = regexp.MustCompile(`[\r\n]|\\[rn]`)

// A trivialLine reveals nothing: punctuation, PEM's armour, or a heading of YAML, JSON or INI.
var trivialLine = regexp.MustCompile(`^([\x00-/:-@\[-\x60{-\x7f]*|-----(BEGIN|END) [^-]*-----` +
	`|["\[]*[A-Za-z_ -]*(:|": [{\[])|\[["\[]*[A-Za-z_ -]*\])$`)

const minSecretLineBytes = 6

func secretLines(value string) (lines []string) {
	for _, line := range secretLineEnd.Split(value, -1) {
		line = strings.Trim(line, " \t,")
		if len(line) >= minSecretLineBytes && !trivialLine.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// newMask hides each secret as it is, trimmed, with single spaces as `echo $SECRET` prints it, and
// by lines.
func newMask(secrets map[string]string) (m mask) {
	seen := map[string]bool{"": true}
	for _, value := range secrets {
		trimmed := strings.Trim(value, " \t\n\r\v\f")
		words := wordGap.ReplaceAllString(trimmed, " ")
		for _, form := range append(secretLines(value), value, trimmed, words) {
			if !seen[form] {
				seen[form], m = true, append(m, []byte(form))
			}
		}
	}
	sort.Slice(m, func(i, j int) bool { return len(m[i]) > len(m[j]) })
	return m
}

// damageTo returns an error if masking would change an item, or a result that other tasks read.
func (m mask) damageTo(result []byte, items [][]byte, isResultRead bool) error {
	subject, alternative := "", ""
	if isResultRead && !bytes.Equal(m.apply(result), result) {
		subject, alternative = "the result", "; if no task reads the result, set `result: none`"
	}
	for _, item := range items {
		if !bytes.Equal(m.apply(item), item) {
			subject, alternative = "an item", ""
		}
	}
	if subject == "" {
		return nil
	}
	return &TaskError{Class: "secret_in_output", Permanent: true, Err: fmt.Errorf("%s contains the "+
		"value of a secret, and other tasks would read *** in its place; leave the value out, or move "+
		"it from `secrets` to `env` if it is not secret%s", subject, alternative)}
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
			if value[0] != s.held[0] {
				continue
			}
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
