package rules

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

func compile(list ...fsm.Rule) *Set { return new(Compile(&fsm.Settings{Rules: list}, nil)) }

type response struct {
	Verdict
	Location string
}

// judge matches f, and returns the verdict. Like package route, it refuses an ambiguous path.
func judge(s *Set, f *Request) (r response) {
	var m Matched
	s.Match(f, &m)
	if m.IsAmbiguous() {
		return response{Why: reason.EmptySegment, Status: 400}
	}
	r.Verdict = m.Judge(f.Client, nil, f.HTTPS, f.Certificate)
	if r.Why == reason.Redirected {
		r.Verdict, r.Location = r.Rule.Redirect(f)
	}
	return r
}

func explain(s *Set, f *Request) string {
	forwarded, m := *f, new(Matched)
	s.Match(&forwarded, m)
	return strings.Join(s.Explain(*f, &forwarded.Path, m, fsm.OrdinaryValues), "\n")
}

func wantExplanation(t *testing.T, s *Set, f *Request, want string) {
	t.Helper()
	if got := explain(s, f); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// headerLines implements Headers for lines of the form "Name: value".
type headerLines []string

func (h headerLines) HeaderValue(name string, at int) (string, int) {
	for ; at < len(h); at++ {
		if n, value, _ := strings.Cut(h[at], ": "); strings.EqualFold(n, name) {
			return value, at + 1
		}
	}
	return "", 0
}

// requestWithHeaders parses a request such as "/a?b | Cookie: c=d". It keeps encoded slashes and
// resolves dot segments, the most permissive settings.
func requestWithHeaders(text string) (*Request, reason.Reason) {
	lines := strings.Split(text, " | ")
	f := &Request{Method: "GET", Client: netip.MustParseAddr("192.0.2.7"), Port: 80, Headers: headerLines(lines[1:]), PublicHost: "shop.example:8080"}
	var cookies []string
	for _, line := range lines[1:] {
		if value, found := strings.CutPrefix(line, "Cookie: "); found {
			cookies = append(cookies, value)
		} else if value, found := strings.CutPrefix(line, "Host: "); found {
			f.PublicHost = value
		}
	}
	f.Cookies = cookies
	f.Host, _ = hostname.Normalize(f.PublicHost, nil)
	var why reason.Reason
	f.Path, why = urlpath.Parse(lines[0], urlpath.Options{EncodedSlash: urlpath.SlashKeep, ResolveDots: true})
	return f, why
}
