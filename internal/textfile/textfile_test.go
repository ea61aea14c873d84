package textfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/test/testcert"
	"golang.org/x/text/encoding/unicode"
)

// The saved map contains functions that simulate how different editors save the same text.
var saved = map[string]func(string) string{
	"as it is":          func(s string) string { return s },
	"no last end":       func(s string) string { return strings.TrimSuffix(s, "\n") },
	"Windows":           func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
	"an old Mac":        func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	"blanks at the end": func(s string) string { return strings.ReplaceAll(s, "\n", " \t\u00a0\n") },
	"indented":          func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") },
	"from a web page":   func(s string) string { return "\u202a" + strings.ReplaceAll(s, "\n", "\u200b\n") },
	"empty lines":       func(s string) string { return "\n" + strings.ReplaceAll(s, "\n", "\n\n") },
	"PowerShell":        func(s string) string { return toUTF16(strings.ReplaceAll(s, "\n", "\r\n"), unicode.LittleEndian) },
	"UTF-16BE":          func(s string) string { return toUTF16(s, unicode.BigEndian) },
	"a Latin-1 comment": func(s string) string { return "# B\xfcro\n" + s },
}

// toUTF16 encodes s with a byte order mark.
func toUTF16(s string, order unicode.Endianness) string {
	encoded, _ := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(s)
	return encoded
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestLinesIgnoresEditorArtifacts(t *testing.T) {
	for how, save := range saved {
		text, err := textfile.Text(write(t, "tokens", save("# of the Tomcats\nfirst one\nsecond\n")))
		if err != nil {
			t.Errorf("%s: %v", how, err)
		}
		var got []string
		for _, line := range textfile.Lines(text) {
			got = append(got, line)
		}
		if want := []string{"first one", "second"}; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", how, got, want)
		}
	}
	for n, line := range textfile.Lines([]byte("#\n\na\n")) {
		if n != 3 || line != "a" {
			t.Errorf("line %d is %q", n, line)
		}
	}
}

func TestLineReturnsSingleSecret(t *testing.T) {
	for how, save := range saved {
		for _, text := range []string{"swordfish\n", "# of the Tomcats\nswordfish\n", "swordfish\n# of the Tomcats\n"} {
			got, err := textfile.Text(write(t, "secret", save(text)))
			if err != nil {
				t.Errorf("%s: %v", how, err)
			}
			if line, err := textfile.Line(got); line != "swordfish" || err != nil {
				t.Errorf("%s: %q gives %q, %v", how, text, line, err)
			}
		}
	}
	if line, err := textfile.Line([]byte("#1 of all\n")); line != "#1 of all" || err != nil {
		t.Errorf("a secret that begins with #: %q, %v", line, err)
	}
	for text, want := range map[string]string{"": "contains no secret", "# a\n# b\n": "contains no secret", "a\nb\n": "contains 2 lines, expected one"} {
		if _, err := textfile.Line([]byte(text)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestInvalidFilesAreRejected(t *testing.T) {
	if _, err := textfile.Text(write(t, "a", "a\x00b\x00")); !errors.Is(err, textfile.ErrNotText) {
		t.Errorf("UTF-16 without a byte order mark: %v", err)
	}
	if _, err := textfile.Read(write(t, "a", strings.Repeat("a", 2<<20+1)), 2<<20); err == nil || !strings.HasSuffix(err.Error(), filepath.FromSlash("/a: larger than 2 MiB")) {
		t.Errorf("a long file: %v", err)
	}
	if b, err := textfile.Read(write(t, "a", strings.Repeat("a", 2<<20)), 2<<20); len(b) != 2<<20 || err != nil {
		t.Errorf("a file of the limit: %d bytes, %v", len(b), err)
	}
}

// A CA bundle yields the same, complete set of certificates regardless of how the file was saved.
func TestCertificatesIgnoreEditorArtifacts(t *testing.T) {
	first, second := testcert.New("one"), testcert.New("two")
	want, err := certfile.Pool(write(t, "ca", string(first.CertPEM())+string(second.CertPEM())))
	if err != nil {
		t.Fatal(err)
	}
	for how, save := range saved {
		cert := write(t, "cert.pem", save(string(first.CertPEM())+string(second.CertPEM())))
		pair, err := certfile.KeyPairFiles{Cert: cert, Key: write(t, "key.pem", save(string(first.KeyPEM())))}.Load()
		if err != nil || len(pair.Certificate) != 2 || pair.Leaf == nil {
			t.Errorf("%s: %d certificates, %v", how, len(pair.Certificate), err)
		}
		if pool, err := certfile.Pool(cert); err != nil || !pool.Equal(want) {
			t.Errorf("%s: an authority is missing, %v", how, err)
		}
	}
	if _, err := certfile.Pool(write(t, "ca", "none")); err == nil || !strings.HasSuffix(err.Error(), "ca: contains no PEM certificate") {
		t.Errorf("no certificate: %v", err)
	}
}
