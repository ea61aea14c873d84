//go:build check || soak

package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Sends the same requests to Debian's httpd and to quorate, which runs the configuration that
// `quorate migrate` generates from httpd's. Clients must get the same responses and workers the
// same requests, unless the migration report mentions the difference. A request that httpd refuses
// must never reach a worker, and one that httpd denies must never get a file.
//
// Each directory in testdata/httpd is one configuration:
//
//	httpd.conf   a realistic configuration with placeholders: @address@ is the listen address,
//	             @root@ the ServerRoot, @80@ a free port that stands for 80, @mcmp@ the MCMP port
//	             and @dead@ a closed port. Any other @name@ is the port of the worker of that name.
//	beside.yaml  the requests and expected differences; see scenario
//	other files  files that httpd.conf refers to
//
// Debian does not package mod_proxy_cluster. Its directives are therefore removed from httpd's
// copy, and each of its balancers gets a <Proxy balancer://NAME> section with the workers that
// register with quorate over MCMP.
func TestCheckHTTPDMatchesMigratedConfig(t *testing.T) {
	t.Parallel()
	folders, err := os.ReadDir("testdata/httpd")
	if err != nil {
		t.Fatal(err)
	}
	names := make(chan string)
	var group sync.WaitGroup
	var mu sync.Mutex
	var all comparison
	for range 2 {
		group.Go(func() {
			for name := range names {
				t.Run(name, func(t *testing.T) {
					sum := compareServers(t, filepath.Join("testdata/httpd", name))
					mu.Lock()
					defer mu.Unlock()
					all.add(sum)
				})
			}
		})
	}
	for _, f := range folders {
		names <- f.Name()
	}
	close(names)
	group.Wait()
	t.Logf("figure: httpd beside quorate: %d configurations, %s", len(folders), all)
}

// scenario is the content of beside.yaml together with the lines of all httpd configuration files.
type scenario struct {
	About       string               // the kind of site that uses such a configuration
	Whole       bool                 // expect a complete migration: no report line starts with "!"
	AJP         bool                 // whether the workers that register over MCMP use AJP
	Requests    []*testRequest       // sent in addition to the requests generated from httpd.conf
	Differences []*allowedDifference // the permitted differences

	folder string
	lines  []confLine
}

type confLine struct{ where, text string }

// allowedDifference describes an expected difference between httpd and quorate. It applies to the
// differences whose text matches the Of field.
type allowedDifference struct {
	Of     *regexp.Regexp
	Report *regexp.Regexp // matches the migration report line that mentions the difference
	Known  string         // set instead of Report: describes a known defect

	met bool
}

func readScenario(t *testing.T, folder string) *scenario {
	t.Helper()
	c := &scenario{folder: folder}
	text, err := os.ReadFile(filepath.Join(folder, "beside.yaml"))
	if err == nil {
		d := yaml.NewDecoder(bytes.NewReader(text))
		d.KnownFields(true)
		err = d.Decode(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"*.conf", "*/*.conf"} {
		files, err := filepath.Glob(filepath.Join(folder, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			n := 0
			for l := range strings.Lines(string(text)) {
				n++
				c.lines = append(c.lines, confLine{fmt.Sprintf("%s:%d", strings.TrimPrefix(f, folder+"/"), n), strings.TrimSpace(l)})
			}
		}
	}
	return c
}

// comparison counts the compared requests and the differences by category.
type comparison struct{ requests, named, known, others int }

func (c *comparison) add(o comparison) {
	c.requests += o.requests
	c.named += o.named
	c.known += o.known
	c.others += o.others
}

func (c comparison) String() string {
	return fmt.Sprintf("%d requests; differences: %d named by the report, %d known, %d others", c.requests, c.named, c.known, c.others)
}

// allows reports whether a difference is expected, and counts it in sum.
func (c *scenario) allows(difference string, sum *comparison) bool {
	for _, e := range c.Differences {
		if e.Of.MatchString(difference) {
			e.met = true
			if e.Report != nil {
				sum.named++
			} else {
				sum.known++
			}
			return true
		}
	}
	sum.others++
	return false
}

// maxDetailed is the number of differences per configuration that are printed with both responses.
const maxDetailed = 6

// compareServers starts httpd and quorate with the configuration in the given directory and
// compares their responses.
func compareServers(t *testing.T, folder string) (sum comparison) {
	s := newSite(t, readScenario(t, folder))
	httpd := s.startHTTPD()
	quorate, report, err := s.startQuorate()
	for _, e := range s.Differences {
		if e.Report != nil && !slices.ContainsFunc(report, e.Report.MatchString) {
			t.Errorf("the report of migrate does not say %q:\n%s", e.Report, strings.Join(report, "\n"))
		}
	}
	if i := slices.IndexFunc(report, func(l string) bool { return strings.HasPrefix(l, "!") }); s.Whole && i >= 0 {
		t.Errorf("not converted whole: %s", report[i])
	}
	if err != nil && !s.allows("quorate does not start", &sum) {
		t.Errorf("quorate does not start: %v", err)
	}
	for _, r := range s.requests() {
		sum.requests++
		h := httpd.observe(r)
		if r.Status != 0 && h.facts["status"] != fmt.Sprint(r.Status) {
			t.Errorf("%s: httpd must answer %d, or httpd.conf is not what its author meant\n%s", r, r.Status, h)
		}
		if err == nil {
			s.compareResponses(r, h, quorate.observe(r), &sum)
		}
	}
	for _, e := range s.Differences {
		if !e.met {
			t.Logf("no request differs by %q any more: take it out of beside.yaml", e.Of)
		}
	}
	t.Log(sum)
	return sum
}

// compareResponses reports the unexpected differences between the two responses to a request.
func (s *site) compareResponses(r *testRequest, httpd, quorate *outcome, sum *comparison) {
	differences := httpd.differences(r, quorate)
	opened := httpd.refused() && (quorate.worker != "" || (httpd.facts["status"] != "404" && strings.HasPrefix(quorate.facts["status"], "2")))
	if opened {
		differences = []string{"httpd refuses it, quorate lets it through"}
	}
	for _, d := range differences {
		text := r.String() + ": " + d
		if opened {
			sum.others++ // forwarding a request that httpd refuses is always a failure
		} else if s.allows(decodeUnreserved(text), sum) {
			continue
		}
		if sum.others <= maxDetailed {
			text += "\n" + s.describeDifference(r, d, httpd, quorate)
		}
		s.t.Error(text)
	}
}

// describeDifference formats both responses and the line of httpd.conf that probably causes the
// difference.
func (c *scenario) describeDifference(r *testRequest, difference string, h, q *outcome) string {
	l := c.likelyCause(r, difference)
	return fmt.Sprintf("%s: %s\nhttpd:   %s\nquorate: %s\n", l.where, l.text, h, q)
}

// likelyCause returns the first line that mentions the differing header, or else the line with the
// longest path that is a prefix of the request path.
func (c *scenario) likelyCause(r *testRequest, difference string) (found confLine) {
	header, _, _ := strings.Cut(difference, ": ")
	header = strings.ToLower(header[strings.LastIndex(header, " ")+1:])
	longest := 0
	for _, l := range c.lines {
		if _, rest, ok := strings.Cut(strings.ToLower(l.text), "header "); ok && header != "" && strings.Contains(rest, header) {
			return l
		}
		if m := pathPattern.FindStringSubmatch(l.text); m != nil && len(m[1]) > longest && strings.HasPrefix(r.path(), m[1]) {
			found, longest = l, len(m[1])
		}
	}
	return found
}
