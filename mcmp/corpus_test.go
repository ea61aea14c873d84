package mcmp

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/datadriven"

	"github.com/quorate/quorate/proxy/http1"
)

// TestRequestHeadsOfClients parses the request corpus of package http1 as MCMP requests. Each
// request must have the outcome that the corpus records, except for the target "*", which this
// package handles itself.
func TestRequestHeadsOfClients(t *testing.T) {
	repeated := regexp.MustCompile(`\{(.+?)\*(\d+)\}`)
	heads := 0
	datadriven.Walk(t, "../proxy/http1/testdata/corpus", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd != "request" || d.HasArg("limits") {
				return d.Expected
			}
			text := repeated.ReplaceAllStringFunc(d.Input, func(s string) string {
				m := repeated.FindStringSubmatch(s)
				n, _ := strconv.Atoi(m[2])
				return strings.Repeat(m[1], n)
			})
			raw, err := strconv.Unquote(`"` + strings.NewReplacer("⏎", `\r\n`, `"`, `\"`).Replace(text) + `"`)
			if err != nil {
				t.Fatalf("%s: %v", d.Pos, err)
			}
			want, _, _ := strings.Cut(d.Expected, "\n")
			if words := strings.Fields(want); strings.HasSuffix(want, "* without OPTIONS") {
				want = raw[:strings.IndexByte(raw, ' ')] + " *"
			} else if len(words) > 1 && (words[1][0] == '/' || words[1] == "*") {
				path, _, _ := strings.Cut(words[1], "?")
				want = words[0] + " " + path
			}
			for _, from := range []io.Reader{strings.NewReader(raw), iotest.OneByteReader(strings.NewReader(raw))} {
				heads++
				got := ""
				r := requestReader{from: from}
				switch req, err := r.readHeader(func() {}); err := err.(type) {
				case nil:
					got = req.method + " " + req.path
				case *http1.Error:
					got = fmt.Sprintf("%d %s", err.Status, err.Reason)
				default:
					got = "more"
				}
				if got != want {
					t.Errorf("%s: %.90q\n got %s\nwant %s", d.Pos, raw, got, want)
				}
			}
			return d.Expected
		})
	})
	if heads < 800 {
		t.Errorf("only %d heads were read", heads)
	}
}
