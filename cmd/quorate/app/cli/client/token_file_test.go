package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadTokenAcceptsOnlyOneToken(t *testing.T) {
	hash := strings.Repeat("0a", 32)
	for content, want := range map[string]string{
		"SESAME\n":                               "SESAME",
		"\n  open sesame \r\n\n":                 "open sesame",
		"\ufeffSESAME":                           "SESAME",
		"":                                       ": the file contains no token",
		" \n\n":                                  ": the file contains no token",
		"ONE\nTWO\n":                             ":2: unexpected second line: ",
		"Authorization: Bearer SESAME\n":         ":1: found an HTTP header: the file must contain only the token",
		"bearer SESAME":                          ":1: found an HTTP header: the file must contain only the token",
		"\nops drain " + hash + "\n":             ":2: this line belongs in admin.tokens_file",
		"ci deploy " + hash + " balancer=shop":   ":1: this line belongs in admin.tokens_file",
		"\xff\xfeS\x00E\x00S\x00A\x00M\x00E\x00": "SESAME",
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		switch token, err := readToken(file); {
		case err == nil && token != want:
			t.Errorf("%q: %q, want %q", content, token, want)
		case err != nil && !strings.HasPrefix(err.Error(), file+want):
			t.Errorf("%q: %v, want %s", content, err, want)
		}
	}
}
