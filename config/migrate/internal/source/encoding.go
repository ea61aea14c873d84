package source

import (
	"bytes"
	"errors"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/base/textfile"
)

// Clean returns a text in UTF-8 whose lines end in \n, whatever system or editor saved it. XML says
// itself in which encoding it is.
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

// fromUTF16 decodes what Windows calls Unicode. Without a byte order mark the zero byte of the first
// character tells the order.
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

// IsXML says whether a file is one of WildFly. A file of httpd may begin with "<", too.
func IsXML(text []byte) bool {
	text = bytes.TrimSpace(text)
	for _, first := range []string{"<?xml", "<server", "<Server", "<domain", "<host", "<!--", "<subsystem"} {
		if bytes.HasPrefix(text, []byte(first)) {
			return true
		}
	}
	return false
}
