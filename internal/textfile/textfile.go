// Package textfile reads small, hand-edited files such as configurations, secrets, tokens and
// certificates. It tolerates what editors and Windows add: a byte order mark, UTF-16, different
// line endings and trailing whitespace.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strings"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/quorate/quorate/internal/fsutil"
)

// MaxSize is the default maximum file size in bytes.
const MaxSize = 1 << 20

// Read returns the unmodified contents of a file. If the file is larger than limit bytes, Read
// stops reading and returns an error.
func Read(name string, limit int64) ([]byte, error) {
	f, err := fsutil.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("larger than %d MiB", limit>>20)}
	}
	return b, err
}

// Text reads a file and applies Clean to it.
func Text(name string) ([]byte, error) {
	b, err := Read(name, MaxSize)
	if err != nil {
		return nil, err
	}
	if b, err = Clean(b); err != nil {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return b, err
}

// Decode removes a byte order mark, and converts the text to UTF-8 if the mark is that of UTF-16.
// Data without a mark is returned unchanged.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(encoding.BOMOverride(transform.Nop), data) // invalid UTF-16 becomes U+FFFD, not an error
	return text
}

// ErrNotText is returned for data with NUL bytes, such as UTF-16 without a byte order mark.
var ErrNotText = errors.New("contains NUL bytes: save it as UTF-8 text")

// Clean is like Decode, but returns ErrNotText for binary data.
func Clean(data []byte) ([]byte, error) {
	text := Decode(data)
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, ErrNotText
	}
	return text, nil
}

// Lines yields the lines of text with their line numbers, skipping empty lines and lines that start
// with #.
func Lines(text []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for n, line := range SplitLines(text) {
			if line != "" && line[0] != '#' && !yield(n+1, line) {
				return
			}
		}
	}
}

// Line returns the single line of a secret file, ignoring comments. Errors never include the file's
// content.
func Line(text []byte) (string, error) {
	var all, secrets []string
	for _, line := range SplitLines(text) {
		if line == "" {
			continue
		}
		all = append(all, line)
		if line[0] != '#' {
			secrets = append(secrets, line)
		}
	}
	switch {
	case len(all) == 1: // the secret itself may start with #
		return all[0], nil
	case len(secrets) == 1:
		return secrets[0], nil
	case len(secrets) == 0:
		return "", errors.New("contains no secret")
	}
	return "", fmt.Errorf("contains %d lines, expected one", len(secrets))
}

// SplitLines splits text into lines, and trims whitespace and invisible format characters from
// each.
func SplitLines(text []byte) []string {
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	}
	return lines
}
