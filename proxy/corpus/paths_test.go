package corpus

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/corpusfile"
)

// A pathCase is a case of testdata/paths: a request target, followed by either a refusal or the
// expected context and forwarded target.
type pathCase struct {
	*testCase
	target string
	sent   string // the target that the worker must receive; "" if the request is refused
}

func readPaths(t testing.TB) (list []pathCase) {
	t.Helper()
	for _, c := range readFile(t, "paths") {
		if len(c.Steps) != 2 {
			t.Fatalf("%s: a path has one line for what is sent, and one for the outcome", c.Place)
		}
		p := pathCase{testCase: c, target: c.Steps[0].Text}
		request := func(target string) string { return "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" }
		c.Steps[0].Text = request(p.target) + "\r\n"
		if c.Steps[1].Side == corpusfile.WorkerGets {
			var ok bool
			if c.context, p.sent, ok = strings.Cut(c.Steps[1].Text, "  "); !ok {
				t.Fatalf("%s: the outcome is a context, two blanks, a target", c.Place)
			}
			c.Steps[1].Text = request(p.sent) + "+\r\n\r\n"
		}
		list = append(list, p)
	}
	return list
}

// Each path is either refused or reaches the right context in the expected form.
func TestPathsReachTheirContext(t *testing.T) {
	requireLinux(t)
	all := &rigCache{t, map[string]*rig{}}
	t.Run("all", func(t *testing.T) {
		for _, c := range readPaths(t) {
			r := all.rigFor(c.testCase, contexts...)
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				if err := r.runCase(c.testCase, 0, nil); err != nil {
					t.Errorf("%s: %s\n%v", c.Place, escape(c.target), err)
				}
			})
		}
	})
	for _, r := range all.list {
		r.stop()
	}
}
