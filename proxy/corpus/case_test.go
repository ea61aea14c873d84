package corpus

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/corpusfile"
)

// testCase is one block of a data file.
type testCase struct {
	*corpusfile.Case
	context string // the context that must receive the first request; "" allows any
}

// isSinglePacket reports whether the client sends just one packet, which the test can then split.
func (c *testCase) isSinglePacket() bool {
	n := 0
	for _, s := range c.Steps {
		if s.Side == corpusfile.ClientSends {
			n++
		}
	}
	return n == 1 && !c.Has("once") && !c.Has("later")
}

// lastSend returns the index of the last step in which the client sends bytes.
func (c *testCase) lastSend() int {
	last := -1
	for i, s := range c.Steps {
		if s.Side == corpusfile.ClientSends && !s.Word {
			last = i
		}
	}
	return last
}

// readFile reads the cases of a data file.
func readFile(t testing.TB, name string) (list []*testCase) {
	t.Helper()
	for _, c := range corpusfile.Read(t, filepath.Join("testdata", name)) {
		list = append(list, &testCase{Case: c})
	}
	return list
}

// escape formats bytes in the notation of the data files, with a line break after each LF.
func escape(s string) string {
	var b strings.Builder
	for i := range len(s) {
		switch c := s[i]; {
		case c == '\r':
			b.WriteString(`\r`)
		case c == '\n':
			b.WriteString(`\n`)
			if i < len(s)-1 {
				b.WriteByte('\n')
			}
		case c == '\t':
			b.WriteString(`\t`)
		case c == '\\':
			b.WriteString(`\\`)
		case c < 0x20 || c >= 0x7f:
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	if out := b.String(); len(out) > 2000 {
		return out[:1000] + "\n…\n" + out[len(out)-900:]
	}
	return b.String()
}

// The data files have the expected number of cases, and every case has an outcome.
func TestDataFiles(t *testing.T) {
	for name, atLeast := range map[string]int{"framing": 105, "heads": 100, "paths": 50, "connections": 39, "responses": 45, "h2": 40} {
		cases := readFile(t, name)
		if len(cases) < atLeast {
			t.Errorf("%s has %d cases, and should have %d", name, len(cases), atLeast)
		}
		for _, c := range cases {
			if len(c.Steps) < 2 || c.Steps[0].Side != corpusfile.ClientSends {
				t.Errorf("%s: %s has no beginning or no outcome", c.Place, c.Name)
			}
		}
	}
}

func TestEscapeRoundTrip(t *testing.T) {
	const raw = `a\r\nb\t\x80\\ \*3{ab}`
	got, err := corpusfile.Unescape(raw)
	if want := "a\r\nb\t\x80\\ ababab"; err != nil || got != want {
		t.Fatalf("unescape: %q, %v, want %q", got, err, want)
	}
	if again, err := corpusfile.Unescape(strings.ReplaceAll(escape(got), "\n", "")); err != nil || again != got {
		t.Fatalf("%q came back as %q, %v", got, again, err)
	}
	for _, bad := range []string{`\`, `\x1`, `\xzz`, `\q`, `\*a{b}`, `\*3{b`} {
		if got, err := corpusfile.Unescape(bad); err == nil {
			t.Errorf("unescape(%q) = %q", bad, got)
		}
	}
}
