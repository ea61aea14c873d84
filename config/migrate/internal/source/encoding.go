package source

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/base/textfile"
)

// Clean converts text to UTF-8 with \n line endings. XML in an 8-bit encoding is not transcoded,
// because it declares its own encoding.
func Clean(text []byte) ([]byte, error) {
	plain, err := textfile.Clean(text)
	if errors.Is(err, textfile.ErrUTF16) {
		plain, err = fromUTF16(text), nil
	}
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(plain, 0) >= 0 {
		return nil, errors.New("is not a text file; if it is an archive, extract it and pass the directory")
	}
	if !utf8.Valid(plain) && !IsXML(plain) {
		plain = fromLatin1(plain)
	}
	if bytes.IndexByte(plain, '\r') >= 0 {
		plain = bytes.ReplaceAll(bytes.ReplaceAll(plain, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	return plain, nil
}

// fromUTF16 decodes UTF-16. Without a byte order mark, the position of the zero byte in the first
// character determines the byte order.
func fromUTF16(text []byte) []byte {
	high := 1
	if text[0] == 0xfe || text[0] == 0 {
		high = 0
	}
	units := make([]uint16, 0, len(text)/2)
	for i := 0; i+1 < len(text); i += 2 {
		units = append(units, uint16(text[i+high])<<8|uint16(text[i+1-high]))
	}
	return bytes.TrimPrefix([]byte(string(utf16.Decode(units))), []byte("\ufeff"))
}

func fromLatin1(text []byte) []byte {
	runes := make([]rune, len(text))
	for i, b := range text {
		runes[i] = rune(b)
	}
	return []byte(string(runes))
}

// IsXML reports whether text starts like a WildFly or Tomcat XML file. A leading "<" is not enough,
// because an httpd file can start with a section.
func IsXML(text []byte) bool {
	text = bytes.TrimSpace(text)
	starts := []string{"<?xml", "<server", "<Server", "<domain", "<host", "<!--", "<subsystem"}
	return slices.ContainsFunc(starts, func(start string) bool { return bytes.HasPrefix(text, []byte(start)) })
}
