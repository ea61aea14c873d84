package source

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/textfile"
)

// Clean decodes text according to its byte order mark, and converts its line endings to \n.
func Clean(text []byte) ([]byte, error) {
	plain, err := textfile.Clean(text)
	if err != nil {
		return nil, errors.New("is not a text file in UTF-8; if it is an archive, extract it and pass the directory")
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(plain, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n")), nil
}

// CheckEncoding returns an error if a configuration is not UTF-8. Comment lines can have any
// encoding, and XML declares its own.
func CheckEncoding(text []byte) error {
	if utf8.Valid(text) || IsXML(text) {
		return nil
	}
	for _, l := range Lines(text) {
		if !utf8.ValidString(l.Text) {
			return fmt.Errorf("line %d is not UTF-8: convert the file, for example with iconv -f latin1 -t utf-8", l.Number)
		}
	}
	return nil
}

// IsXML reports whether text starts like a WildFly or Tomcat XML file. A leading "<" is not enough,
// because an httpd file can start with a section.
func IsXML(text []byte) bool {
	text = bytes.TrimSpace(text)
	starts := []string{"<?xml", "<server", "<Server", "<domain", "<host", "<!--", "<subsystem"}
	return slices.ContainsFunc(starts, func(start string) bool { return bytes.HasPrefix(text, []byte(start)) })
}
