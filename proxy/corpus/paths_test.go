package corpus

import (
	"strings"
	"testing"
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
		if len(c.steps) != 2 {
			t.Fatalf("%s: a path has one line for what is sent, and one for the outcome", c.place)
		}
		p := pathCase{testCase: c, target: c.steps[0].text}
		request := func(target string) string { return "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" }
		c.steps[0].text = request(p.target) + "\r\n"
		if c.steps[1].side == workerGets {
			var ok bool
			if c.context, p.sent, ok = strings.Cut(c.steps[1].text, "  "); !ok {
				t.Fatalf("%s: the outcome is a context, two blanks, a target", c.place)
			}
			c.steps[1].text = request(p.sent) + "+\r\n\r\n"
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
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				if err := r.runCase(c.testCase, 0, nil); err != nil {
					t.Errorf("%s: %s\n%v", c.place, escape(c.target), err)
				}
			})
		}
	})
	for _, r := range all.list {
		r.stop()
	}
}
