package rules

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

func TestRuleThatIsPassedOverKeepsOnlyItsProtections(t *testing.T) {
	header := func(name string) []fsm.Header { return []fsm.Header{{Name: name, Value: "1"}} }
	last := fsm.Rule{
		Action: "route", AllowClients: []string{"all"}, ClientCertificate: "required", RedirectToHTTPS: new(true),
		Auth: fsm.Auth{Type: "none"}, RateLimit: fsm.RateLimit{Requests: 1, Per: 1000},
		RequestHeaders:  fsm.HeaderChanges{Remove: []string{"X-Removed"}, Set: header("X-Set"), Add: header("X-Added")},
		ResponseHeaders: fsm.HeaderChanges{Set: header("X-Response")},
		ReplacePrefix:   "/portal/", Compress: new(true), ResponseTimeout: 1000, AJPAttributes: header("site"),
		ErrorPages: []fsm.ErrorPage{{Status: 503, Text: "later"}},
	}
	protections := []string{"allow_clients", "client_certificate", "redirect_to_https", "auth none", "rate_limit", "X-Removed"}
	others := []string{"X-Set", "X-Added", "X-Response", "replace_prefix", "compress true", "response_timeout", "ajp_attributes", "error_pages"}
	for _, c := range []struct {
		path      string
		hasOthers bool
	}{{"/api/x", false}, {"/x", true}} {
		s := compile(fsm.Rule{PathPrefix: "/api", Action: "route"}, last, fsm.Rule{Trace: new(false)})
		f, _ := requestWithHeaders(c.path)
		got := explain(s, f)
		for _, setting := range append(protections, "trace false") {
			if !strings.Contains(got, setting) {
				t.Errorf("%+v: %s is missing from:\n%s", c, setting, got)
			}
		}
		for _, setting := range others {
			if strings.Contains(got, setting) != c.hasOthers {
				t.Errorf("%+v: %s in:\n%s", c, setting, got)
			}
		}
	}
}

func TestRuleThatIsPassedOverAllowsNoEncodedSeparator(t *testing.T) {
	s := compile(fsm.Rule{PathPrefix: "/api", Action: "route"}, fsm.Rule{Action: "route", EncodedSlash: "keep", EncodedBackslash: "keep"})
	for target, want := range map[string]reason.Reason{
		"/a%2Fb": reason.None, "/api/a%2Fb": reason.SlashEscaped, "/a%5Cb": reason.None, "/api/a%5Cb": reason.Backslash,
	} {
		if _, got := s.ParseTarget(new(Request), new(Matched), target, urlpath.Options{}, nil); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

func TestWorkerDoesNotGetTheResponseHeadersOfTheFiles(t *testing.T) {
	lifetime := func(value string) fsm.HeaderChanges {
		return fsm.HeaderChanges{Set: []fsm.Header{{Name: "Cache-Control", Value: value}}}
	}
	s := compile(fsm.Rule{Action: "files", Root: "/srv", Fallback: "workers", ResponseHeaders: lifetime("max-age=60")}, fsm.Rule{ResponseHeaders: lifetime("no-store")})
	f, _ := requestWithHeaders("/x")
	var m Matched
	s.Match(f, &m)
	m.FallBack()
	if len(m.Response) != 1 || m.Response[0] != s.List[1].response[0] {
		t.Errorf("got %v", m.Response)
	}
}

func TestRuleThatIsPassedOverRemovesAHeaderThatItAlsoAdds(t *testing.T) {
	changes := fsm.HeaderChanges{Remove: []string{"X-User"}, Add: []fsm.Header{{Name: "x-user", Value: "guest"}}}
	s := compile(fsm.Rule{PathPrefix: "/api", Action: "route"}, fsm.Rule{Action: "route", RequestHeaders: changes})
	for path, want := range map[string]string{"/api/x": "", "/x": "X-User: guest\r\n"} {
		f, _ := requestWithHeaders(path)
		var m Matched
		s.Match(f, &m)
		if got, _ := m.Request.Request([]byte("X-User: admin\r\n"), 0, 1, nil); string(got) != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
