package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testcert"
	"golang.org/x/text/encoding/unicode"
)

// Stray characters in a path are rejected, because the replica would otherwise start in a different
// directory, without its state.
func TestStrayCharactersAreRejected(t *testing.T) {
	chdirToFixtures(t)
	const (
		quotes = "contains literal quotation marks: remove them"
		blank  = "must not start or end with whitespace"
	)
	for value, want := range map[string]string{
		"/srv/quorate":             "",
		"/srv/quorate  ":           "", // accepted, because YAML strips the spaces around an unquoted value
		"/srv/my data":             "",
		"/srv/größe":               "",
		"'/srv/quorate '":          blank,
		"/srv/quorate\u00a0":       blank + "\n  contains the whitespace character U+00A0: replace it with a regular space",
		"\u3000/srv/quorate":       blank + "\n  contains the whitespace character U+3000: replace it with a regular space",
		"“/srv/quorate”":           quotes + "\n  “ is not a quotation mark in YAML: use \" or '",
		`"'/srv/quorate'"`:         quotes,
		"\u202a/srv/quorate":       "must not contain invisible characters\n  contains the invisible character U+202A: remove it",
		"/srv/\u0646\u200c\u0627/": "", // accepted: Persian spelling needs the zero-width non-joiner U+200C
	} {
		got := errorsOf(t, "replica:\n  data_dir: "+value+"\n")
		if _, got, _ = strings.Cut(got, "data_dir: "); got != "" {
			got = got[strings.Index(got, ": ")+2:]
		}
		if got != want {
			t.Errorf("%q: %q, want %q", value, got, want)
		}
	}
}

// An environment file gives the same values with a byte order mark, CRLF or trailing whitespace.
func TestVariablesFromWindows(t *testing.T) {
	c := mustLoad(t, Source{Env: []string{"\ufeffQUORATE_REPLICA__DATA_DIR=/srv/quorate\r", "QUORATE_TRAFFIC__PATH__MERGE_SLASHES=True \r", "QUORATE_TRAFFIC__LISTENERS= :80, :81\t"}})
	if c.Replica.DataDir != "/srv/quorate" || !c.Traffic.Path.MergeSlashes || !reflect.DeepEqual(c.Traffic.Listeners, []TrafficListener{{Address: ":80"}, {Address: ":81"}}) {
		t.Errorf("%q, %v, %+v", c.Replica.DataDir, c.Traffic.Path.MergeSlashes, c.Traffic.Listeners)
	}
}

// toUTF16 encodes s as Windows PowerShell does, with a byte order mark.
func toUTF16(s string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
	return encoded
}

// A file's meaning does not depend on its encoding, line endings or trailing whitespace.
func TestFileFromWindows(t *testing.T) {
	chdirToFixtures(t, "testdata/quorate.yaml")
	want := mustLoad(t, Source{File: "quorate.yaml"})
	text := string(readTestFile(t, "quorate.yaml"))
	for name, saved := range map[string]string{
		"Windows":           "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"UTF-16":            toUTF16(text),
		"no last end":       strings.TrimRight(text, "\n"),
		"blanks at the end": strings.ReplaceAll(text, "\n", "  \n"),
		"tabs at the end":   strings.ReplaceAll(text, "\n", "\t\n"),
	} {
		writeTestFile(t, "saved.yaml", saved, 0o644)
		if got := mustLoad(t, Source{File: "saved.yaml"}); !reflect.DeepEqual(valuesOnly(got), valuesOnly(want)) {
			t.Errorf("%s:\n%+v\nwant\n%+v", name, valuesOnly(got), valuesOnly(want))
		}
	}
}

// PEM files with a byte order mark and CRLF are accepted, and the error for a binary certificate
// identifies its format.
func TestCertificatesFromWindows(t *testing.T) {
	chdirToFixtures(t)
	for _, name := range []string{"cert.pem", "key.pem"} {
		writeTestFile(t, name, "\ufeff"+strings.ReplaceAll(string(readTestFile(t, name)), "\n", "\r\n"), 0o600)
	}
	mustLoad(t, Source{Set: []string{"admin.tls.cert_file=cert.pem", "admin.tls.key_file=key.pem"}})
	writeTestFile(t, "cert.cer", string(testcert.New("windows").TLS.Leaf.Raw), 0o600)
	_, err := Load(Source{Set: []string{"admin.tls.cert_file=cert.cer", "admin.tls.key_file=key.pem"}})
	want := "--set: admin.tls.cert_file: cert.cer: contains a DER certificate instead of a PEM certificate\n  convert it: openssl x509 -inform der -in cert.cer -out cert.pem\nconfiguration: 1 error"
	if err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// An error reported by another package includes the position of the key.
func TestExternalErrorHasPosition(t *testing.T) {
	chdirToFixtures(t)
	writeTestFile(t, "q.yaml", "admin:\n  tokens_file: secret.txt\n", 0o644)
	c := mustLoad(t, Source{File: "q.yaml", Set: []string{"cluster.secret_file=secret.txt"}})
	if err := c.Refused(nil); err != nil {
		t.Error(err)
	}
	err := c.Refused(map[string]string{"cluster.secret_file": "line 1: too short", "admin.tokens_file": "line 2: too long", "mcmp.listeners[0]": "too far", "log": "too loud"})
	want := `default: log: "": too loud
default: mcmp.listeners[0]: 127.0.0.1:6666: too far
q.yaml:2: admin.tokens_file: secret.txt: line 2: too long
--set: cluster.secret_file: secret.txt: line 1: too short
q.yaml: 4 errors`
	if err == nil || err.Error() != want {
		t.Errorf("%v\nwant\n%s", err, want)
	}
}

// An unusable output path is rejected. A missing directory causes only a warning, because it can
// still be created.
func TestOutputPathsAreValidated(t *testing.T) {
	chdirToFixtures(t)
	c := mustLoad(t, Source{Set: []string{"log.output=logs/q.log", "access_log.output=secret.txt"}})
	if want := []string{"--set: log.output: logs/q.log: the parent directory does not exist"}; !slices.Equal(c.Warnings, want) {
		t.Errorf("%q, want %q", c.Warnings, want)
	}
	_, err := Load(Source{Set: []string{"replica.data_dir=secret.txt", "log.output=.", "access_log.output=/"}})
	want := "--set: replica.data_dir: secret.txt: is not a directory\n--set: log.output: .: is a directory: specify a file\n" +
		"--set: access_log.output: /: is a directory: specify a file\nconfiguration: 3 errors"
	if err == nil || err.Error() != want {
		t.Errorf("%v\nwant\n%s", err, want)
	}
}
