package compare

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
)

// cyclingProxy returns a proxy that cycles through responses, each a status or a value of X-Frame-Options.
func cyclingProxy(t *testing.T, responses string) Proxy {
	var sent atomic.Int64
	all := strings.Fields(responses)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		next := all[int(sent.Add(1)-1)%len(all)]
		status, isStatus := map[string]int{"200": 200, "403": 403, "404": 404, "500": 500}[next]
		if !isStatus {
			status = http.StatusOK
			w.Header().Set("X-Frame-Options", next)
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(s.Close)
	p, err := ParseProxy(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// outcomeOf compares one request, and returns the kinds of its differences or why it was ignored.
func outcomeOf(t *testing.T, old, now, target string, removed ...string) (outcome string) {
	o := Options{Old: cyclingProxy(t, old), New: cyclingProxy(t, now), Headers: []string{"Accept: */*"}, Timeout: time.Minute, Progress: func(int) {}, Removed: removed}
	report, err := Run(t.Context(), o, []Request{{"GET", "h", target}})
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range report.Groups {
		outcome += g.Kind
	}
	return outcome + strings.Repeat("varying", report.Varying) + strings.Repeat("intended", report.Intended)
}

func TestDifferenceThatOnlyTheNewProxyVariesInIsReported(t *testing.T) {
	for _, c := range [][3]string{ // the responses of the old and the new proxy, and the outcome
		{"200", "404", otherStatus},
		{"200", "404 200", intermittent},
		{"200 500", "404 500", intermittent},
		{"DENY", "200 DENY", intermittent},
		{"200 200 200 500", "500 200", "varying"},
		{"500 200 200 200 200 200", "200", "varying"},
		{"a b", "c d", "varying"},
		{"403 200", "200", deniedNowServed},
		{"DENY 500", "200 500", intermittent},
	} {
		if got := outcomeOf(t, c[0], c[1], "/"); got != c[2] {
			t.Errorf("%s and %s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestRemovedPagesAreIgnoredOnlyWhileTheyAreRefused(t *testing.T) {
	const text = `Listen 80
Alias /icons/ "/usr/share/apache2/icons/"
Alias /hidden /srv/hidden
ProxyPass /hidden http://127.0.0.1:8081/hidden
<Location /server-status>
SetHandler server-status
</Location>
<Location /app>
SetHandler None
</Location>
`
	converted, err := migrate.Convert(fstest.MapFS{"httpd.conf": {Data: []byte(text)}}, []string{"httpd.conf"}, migrate.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][4]string{ // the target, both responses and the outcome
		{"/server-status?auto", "200", "404", "intended"},
		{"/icons/a.gif", "200", "404", "intended"},
		{"/server-status", "403", "200", deniedNowServed},
		{"/server-statusx", "200", "404", otherStatus},
		{"/a/.htaccess", "403", "404", "intended"},
		{"/a/.htaccess", "403", "200", deniedNowServed},
		{"/a/.git", "403", "404", otherStatus},
		{"/a/.htaccess", "200", "404", otherStatus},
		{"/server-status", "200", "403", "intended"},
		{"/hidden", "200", "404", otherStatus},
		{"/app", "200", "404", otherStatus},
	} {
		if got := outcomeOf(t, c[1], c[2], c[0], RemovedPaths(converted.Items)...); got != c[3] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[3])
		}
	}
}

func TestEncodedBackslashIsExplained(t *testing.T) {
	cfg, err := config.Load(config.Source{Set: []string{"replica.name=x"}})
	if err != nil {
		t.Fatal(err)
	}
	rules := new(Options).RulesOf(cfg, nil)(Request{"GET", "h", "/user/CORP%5cann"}, netip.IPv6Loopback())
	if len(rules) != 1 || !strings.Contains(rules[0].Key+rules[0].Detail, "encoded_backslash") {
		t.Errorf("rules: %v", rules)
	}
}

func TestOrdinaryRequestMatchesNoRule(t *testing.T) {
	cfg, err := config.Load(config.Source{Set: []string{"replica.name=x"}})
	if err != nil {
		t.Fatal(err)
	}
	rules := new(Options).RulesOf(cfg, nil)(Request{"GET", "h", "/user?name=CORP%5Cann"}, netip.IPv6Loopback())
	if rules == nil || len(rules) != 0 {
		t.Errorf("rules: %#v", rules)
	}
}

func TestRemovedPathsAreLiteralPrefixesBelowTheRoot(t *testing.T) {
	const note = "part of the default configuration"
	got := RemovedPaths([]migrate.Item{
		{Line: 2, Directive: "SetHandler", Value: "server-status", Kind: migrate.Needless},
		{Line: 1, Directive: "LocationMatch", Value: `"/status"`},
		{Line: 3, Directive: "If", Value: "true"},
		{Line: 4, Directive: "SetHandler", Value: "server-info", Kind: migrate.Needless},
		{Line: 5, Directive: "ScriptAlias", Value: "/cgi-bin/ /usr/lib/cgi-bin/", Kind: migrate.Needless, Note: note},
		{Line: 6, Directive: "Alias", Value: "/ /var/www", Kind: migrate.Needless, Note: note},
		{Line: 7, Directive: "DocumentRoot", Value: "/var/www", Kind: migrate.Needless, Note: note},
	})
	if want := []string{"/status", "/cgi-bin/"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRepetitionEndsAtTheFirstError(t *testing.T) {
	for _, failing := range []int{1, 2} {
		sent := 0
		send := func(Request) ([2]response, error) {
			sent++
			if sent == failing {
				return [2]response{}, io.EOF
			}
			return [2]response{{status: 200}, {status: 200}}, nil
		}
		got, err := new(Options).confirm(Request{}, [2]response{{status: 200}, {status: 404}}, []difference{{kind: otherStatus}}, send)
		if got != nil || err != io.EOF || sent != failing {
			t.Errorf("failure of repetition %d: got %v and %v after %d", failing, got, err, sent)
		}
	}
}

func TestReportNamesWhatVariesAndWhatWasIgnored(t *testing.T) {
	report := Report{Requests: 5, Different: 3, Intended: 2,
		Groups: []*Group{{Kind: intermittent, Count: 2}, {Kind: intermittent, Header: "Vary", Count: 1}}}
	const want = `Intermittent status: 2 requests

Intermittent Vary: 1 request

5 requests: 3 with differences.
Ignored 2 requests for httpd's status pages, default aliases and .ht files, which quorate does not serve.
`
	var got strings.Builder
	report.Print(&got, false)
	if got.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &got, want)
	}
}

func TestProxyThatNeverRespondsEndsTheComparison(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer s.Close()
	silent, err := ParseProxy(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Old: silent, New: silent, Headers: []string{"Accept: */*"}, Timeout: time.Minute, Progress: func(int) {}}
	for count, compared := range map[int]int{2: 1, maxFailures + 3: maxFailures - 1} {
		report, err := Run(t.Context(), o, slices.Repeat([]Request{{"GET", "h", "/"}}, count))
		if err == nil || !strings.Contains(err.Error(), "does not respond") || report.Requests != compared {
			t.Errorf("%d requests: got %v after %d, want an error after %d", count, err, report.Requests, compared)
		}
	}
}
