// Package textfile reads the small files that people write and copy: configurations, secrets,
// tokens, certificates. Editors and Windows add what is not part of the contents: a byte order mark,
// other ends of lines, blanks at the ends of lines.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"strings"
	"unicode"
)

// Most is how long a file may be, in bytes, unless it is read with another limit.
const Most = 1 << 20

// ErrUTF16 is the error for a text that Windows has saved under the name Unicode.
var ErrUTF16 = errors.New("is encoded in UTF-16: save it as UTF-8")

// Read returns the contents of a file as they are. A file of more than most bytes is an error, and is
// not read to its end.
func Read(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(b)) > most {
		err = &fs.PathError{Op: "read", Path: name, Err: fmt.Errorf("larger than %d MiB", most>>20)}
	}
	return b, err
}

// Text reads a file as text, without a byte order mark.
func Text(name string) ([]byte, error) {
	b, err := Read(name, Most)
	if err != nil {
		return nil, err
	}
	if b, err = Clean(b); err != nil {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return b, err
}

// Clean returns a text without its byte order mark.
func Clean(text []byte) ([]byte, error) {
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) ||
		len(text) > 1 && (text[0] == 0) != (text[1] == 0) {
		return nil, ErrUTF16
	}
	return bytes.TrimPrefix(text, []byte("\ufeff")), nil
}

// Lines yields the lines of a text with their numbers. Empty lines and those that begin with # do not
// count.
func Lines(text []byte) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for n, line := range split(text) {
			if line != "" && line[0] != '#' && !yield(n+1, line) {
				return
			}
		}
	}
}

// Line returns the one line of a file with a secret. There may be comments beside it. An error does not
// quote the file.
func Line(text []byte) (string, error) {
	var all, secrets []string
	for _, line := range split(text) {
		if line == "" {
			continue
		}
		all = append(all, line)
		if line[0] != '#' {
			secrets = append(secrets, line)
		}
	}
	switch {
	case len(all) == 1: // it may begin with #
		return all[0], nil
	case len(secrets) == 1:
		return secrets[0], nil
	case len(secrets) == 0:
		return "", errors.New("contains no secret")
	}
	return "", fmt.Errorf("contains %d lines, expected one", len(secrets))
}

// split returns the lines of a text without the blanks around them, and without characters there that
// nobody sees.
func split(text []byte) []string {
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	}
	return lines
}
