package proxy

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/test/testenv"
)

// Parking hands the client buffer to other clients, so bytesconv.Rebase must reach every string in the
// exchange that can point into it. It skips maps and the elements of most lists.
func TestRebaseReachesAllStringsOfExchange(t *testing.T) {
	var check func(path string, typ reflect.Type, reached bool)
	check = func(path string, typ reflect.Type, reached bool) {
		switch kind := typ.Kind(); {
		case typ == reflect.TypeFor[rewrite.Headers](): // holds only configuration
		case kind == reflect.String, typ == reflect.TypeFor[[]byte](), typ == reflect.TypeFor[[]string]():
			if !reached {
				t.Errorf("Rebase skips %s: store offsets there instead", path)
			}
		case kind == reflect.Struct:
			for f := range typ.Fields() {
				check(path+"."+f.Name, f.Type, reached)
			}
		case kind == reflect.Map:
			check(path+"[key]", typ.Key(), false)
			fallthrough
		case kind == reflect.Slice, kind == reflect.Array:
			check(path+"[]", typ.Elem(), false)
		}
	}
	check("exchange", reflect.TypeFor[exchange](), true)
}

// Parking clears the client buffer. The retry, the response and the access log must still have every
// value that is derived from the request.
func TestValuesFromRequestSurviveParking(t *testing.T) {
	cases := []string{"h1 http plain", "h1 http rewritten", "h1 ajp plain", "h1 ajp rewritten", "h2 http rewritten", "h2 ajp plain"}
	inParallel(t, cases, func(t *testing.T, name string) {
		words, lines := strings.Fields(name), new(logBuffer)
		access, err := accesslog.Open(accesslog.Config{Writer: lines, Sample: 1, Format: `%a %u %m %U %q %{X-Note}i %{lang}C %{X-Seen}o %>s`})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		written := make(chan error, 1)
		go func() { written <- access.Run(ctx) }()
		t.Cleanup(func() { cancel(); <-written })

		r := runH2(t, func(c *Config) { trustLoopback(c); c.AccessLog = access })
		held := holdRequests(r, "http")
		var retried func() (target string, header func(string) string)
		if words[1] == "ajp" {
			w2 := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
			r.register("w2", w2.worker, isAJP)
			retried = func() (string, func(string) string) {
				q := w2.requests()[0]
				if q.RemoteAddr != "192.0.2.7" || q.Attributes[ajp.AttrRemoteUser] != "alice" {
					t.Errorf("the worker received %+v", q)
				}
				return q.URI + "?" + q.Attributes[ajp.AttrQuery], q.Header
			}
		} else {
			w2 := startWorker(t, respondWithName("w2"))
			r.register("w2", w2)
			retried = func() (string, func(string) string) { q := w2.requests()[0]; return q.target(), q.header }
		}
		seen := fsm.HeaderChanges{Set: headerPairs("X-Seen", "$client_ip,$scheme,$host,$request_id")}
		rules, wantTarget := []fsm.Rule{{Auth: r.basicAuth(), RequestHeaders: seen, ResponseHeaders: seen}}, "/old/page?a=b"
		if words[2] == "rewritten" {
			wantTarget = "/new/page?lang=de&a=b"
			rules = append(rules, fsm.Rule{PathRegex: "^/old/(.*)", RewritePath: "/new/$1", RewriteQuery: new("lang=${lang}&$query"),
				When: []fsm.Condition{{Cookie: "lang", Regex: "(?P<lang>.+)"}}})
		}
		r.setRules(rules...)

		headers := []string{"x-request-id: first", "x-forwarded-for: 192.0.2.7", "x-forwarded-host: shop.example:8443", "x-forwarded-proto: https",
			"cookie: lang=de; JSESSIONID=x.w1", "x-note: kept", basicLogin("alice:secret")}
		if words[0] == "h2" {
			dialH2(t, r.addr, nil).Request(1, true, "GET", "/old/page?a=b", headers...)
		} else {
			dial(t, r.addr).send("GET /old/page?a=b HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(headers, "\r\n") + "\r\n\r\n")
		}
		q := <-held
		r.awaitParked(map[string]int{"h1": 1, "h2": 2}[words[0]]) // an HTTP/2 connection is parked too
		q.Close()
		(<-held).Close() // the session's worker gets a second attempt

		const wantSeen = "192.0.2.7,https,shop.example,first"
		testenv.Eventually(t, "the request is logged", func() bool { return strings.HasSuffix(lines.String(), "\n") })
		if got, want := lines.String(), "192.0.2.7 alice GET /old/page ?a=b kept de "+wantSeen+" 200\n"; got != want {
			t.Fatalf("logged %q, want %q", got, want)
		}
		target, header := retried()
		if target != wantTarget {
			t.Errorf("the worker received the target %q, want %q", target, wantTarget)
		}
		for name, want := range map[string]string{"X-Seen": wantSeen, "X-Note": "kept", "X-Request-Id": "first", "X-Forwarded-User": "alice",
			"X-Forwarded-Host": "shop.example:8443", "Cookie": "lang=de; JSESSIONID=x.w1"} {
			if got := header(name); got != want {
				t.Errorf("the worker received %s: %q, want %q", name, got, want)
			}
		}
	})
}
