package rewrite

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
)

var values = ruletext.Values{ClientIP: "192.0.2.7", Scheme: "https", Host: "shop.example", RequestID: "01A"}

// parseChanges parses lines such as "set X-A: b", "add X-A: b" and "remove X-A".
func parseChanges(lines ...string) *fsm.HeaderChanges {
	c := new(fsm.HeaderChanges)
	for _, line := range lines {
		how, rest, _ := strings.Cut(line, " ")
		name, value, _ := strings.Cut(rest, ": ")
		switch how {
		case "set":
			c.Set = append(c.Set, fsm.Header{Name: name, Value: value})
		case "add":
			c.Add = append(c.Add, fsm.Header{Name: name, Value: value})
		case "remove":
			c.Remove = append(c.Remove, name)
		}
	}
	return c
}

func TestRequestHeadersAreRewritten(t *testing.T) {
	const first = "GET / HTTP/1.1\r\n"
	const head = "Host: a\r\nX-A: 1\r\nx-a: 2\r\nX_A: 3\r\nX-Aa: 4\r\nContent-Length: 5\r\n"
	for _, c := range []struct {
		rules [][]string
		want  string
	}{
		{nil, head},
		{[][]string{{"remove X-A"}}, "Host: a\r\nX-Aa: 4\r\nContent-Length: 5\r\n"},
		{[][]string{{"add X-A: $client_ip"}}, head + "X-A: 192.0.2.7\r\n"},
		{[][]string{{"set x-A: $scheme://$host/", "add X-a: more"}}, "Host: a\r\nX-Aa: 4\r\nContent-Length: 5\r\nx-A: https://shop.example/\r\nx-A: more\r\n"},
		{[][]string{{"remove X-A", "add X-A: b"}}, "Host: a\r\nX-Aa: 4\r\nContent-Length: 5\r\nX-A: b\r\n"},
		{[][]string{{"set Host: b"}}, head[len("Host: a\r\n"):] + "Host: b\r\n"},
		{[][]string{{"add X-B: 1"}, {"set x-b: 2", "remove X-Aa"}, {"set X-Aa: 3"}}, "Host: a\r\nX-A: 1\r\nx-a: 2\r\nX_A: 3\r\nContent-Length: 5\r\nX-B: 1\r\n"},
		{[][]string{{"remove x-*"}}, "Host: a\r\nContent-Length: 5\r\n"},
		{[][]string{{"remove X-AA*", "remove X-Aaa*"}}, "Host: a\r\nX-A: 1\r\nx-a: 2\r\nX_A: 3\r\nContent-Length: 5\r\n"},
		{[][]string{{"remove X-*", "add X-A: b"}}, "Host: a\r\nContent-Length: 5\r\nX-A: b\r\n"},
		// For each name, the earlier rule applies, whether or not it has the pattern.
		{[][]string{{"remove X-*"}, {"set X-A: b"}}, "Host: a\r\nContent-Length: 5\r\n"},
		{[][]string{{"add X-A: b"}, {"remove X-*"}}, "Host: a\r\nX-A: 1\r\nx-a: 2\r\nContent-Length: 5\r\nX-A: b\r\n"},
		// A pattern that validation refuses is a literal name.
		{[][]string{{"remove *", "remove Content_*", "remove H*", "remove *-A"}}, head},
		{[][]string{{"set X-*: b"}}, head + "X-*: b\r\n"},
		// Changes to invalid or reserved headers have no effect.
		{[][]string{{"remove Content-Length", "set Transfer-Encoding: chunked", "remove Host", "set X: a\r\nB: c", "set Y: $no", "add a b: c"}}, head},
	} {
		var all Headers
		for _, r := range c.rules {
			all = all.With(ForRequests(parseChanges(r...), nil))
		}
		b := []byte(first + head)
		got, lines := all.Request(b, len(first), 6, &values)
		if string(got) != first+c.want || lines != strings.Count(c.want, "\n") {
			t.Errorf("%q: %d lines\n%q, want\n%q", c.rules, lines, got, first+c.want)
		}
	}
}

// rewriteResponse applies the given changes to a response, and returns the status line and headers
// that the client receives.
func rewriteResponse(t *testing.T, a *Answer, head string) string {
	t.Helper()
	var r http1.Response
	r.Reset()
	b := []byte("HTTP/1.1 200 Very well\r\n" + head + "\r\n")
	if n, err := r.Parse(b, http1.Limits{}); n != len(b) || err != nil {
		t.Fatal(n, err)
	}
	changed := a.Head(&r, b, []byte("old"), &values)
	clear(b)
	out := http1.AppendStatusLine(nil, &r, changed)
	out, _ = http1.AppendAnswerFields(out, &r, changed)
	got, ok := strings.CutPrefix(string(out), "HTTP/1.1 200 Very well\r\n")
	if !ok {
		t.Errorf("%q", out)
	}
	return got
}

func TestResponseHeadersAreRewritten(t *testing.T) {
	const head = "Server: a\r\nDate: b\r\nSet-Cookie: c\r\nSet-Cookie: d; Path=/v2\r\n"
	for _, c := range []struct {
		rule []string
		want string
	}{
		{[]string{"remove server"}, "Date: b\r\nSet-Cookie: c\r\nSet-Cookie: d; Path=/v2\r\n"},
		{[]string{"remove se*"}, "Date: b\r\n"},
		{[]string{"add Set-Cookie: id=$request_id"}, head + "Set-Cookie: id=01A\r\n"},
		{[]string{"set Set-Cookie: none", "set Strict-Transport-Security: max-age=1"}, "Server: a\r\nDate: b\r\nSet-Cookie: none\r\nStrict-Transport-Security: max-age=1\r\n"},
		{[]string{"remove Connection", "set Content-Length: 7"}, head},
	} {
		if got := rewriteResponse(t, &Answer{Headers: ForAnswers(parseChanges(c.rule...), nil)}, head+"Content-Length: 5\r\nConnection: X\r\nX: hop\r\n"); got != c.want {
			t.Errorf("%q:\n%q, want\n%q", c.rule, got, c.want)
		}
	}
}

// The client requests https://shop.example/api, which is proxied to /v2 or to / on the worker.
func TestURLsAndCookiePathsAreRewritten(t *testing.T) {
	same := Back{Host: "shop.example", Sent: "shop.example", Scheme: "https", Asked: "shop.example", Session: "JSESSIONID"}
	moved, stripped, below, other, front, own := same, same, same, same, same, same
	moved.Public, moved.Worker = "/api", "/v2"
	stripped.Public = "/api"
	below.Worker = "/v2"
	other.Sent = "10.0.0.5:9000"
	own.Own = "10.0.0.5:9000"
	front.Host, front.Sent = "inner:8080", "inner:8080"
	front.Public, front.Worker = "/api", "/v2"
	plain, announced, outer, nested, repeated, internal, hostSession := other, stripped, stripped, same, stripped, stripped, stripped
	plain.Scheme, plain.Host, plain.Asked, plain.HTTPSHost = "http", "shop.example:8080", "shop.example:8080", "shop.example"
	plainWithPort := plain
	plainWithPort.HTTPSPort, plainWithPort.Public = "8443", "/api"
	announced.ForwardedPrefix, announced.RequestPath, announced.Sent = "/api/", "/api/x", "10.0.0.5:9000"
	outer.ForwardedPrefix = "/outer/api"
	nested.Public, nested.Worker = "/app", "/app/v1"
	repeated.RequestPath = "/api/items"
	internal.Sent = "10.0.0.5:9000"
	hostSession.Session = "__Host-SID"
	for _, c := range []struct {
		back       *Back
		name       string
		line, want string
	}{
		{&moved, "Location", "/v2", "/api"},
		{&moved, "Location", "/v2/x?a=/v2", "/api/x?a=/v2"},
		{&moved, "Location", "/v2?a", "/api?a"},
		{&moved, "Location", "/v2x", "/v2x"},
		{&moved, "Location", "/login", "/login"},
		{&moved, "Location", "x/y", "x/y"},
		{&moved, "Location", "", ""},
		{&moved, "Location", "https://shop.example/v2/x", "https://shop.example/api/x"},
		{&moved, "Location", "http://SHOP.example:80/v2#x", "http://SHOP.example:80/api#x"},
		{&moved, "Location", "//shop.example/v2", "//shop.example/api"},
		{&moved, "Location", "https://other.example/v2/x", "https://other.example/v2/x"},
		{&moved, "Content-location", "/v2/x", "/api/x"},
		{&moved, "Link", "/v2/x", "/v2/x"},
		{&moved, "Set-Cookie", "JSESSIONID=1.w1; Path=/v2; HttpOnly", "JSESSIONID=1.w1; Path=/api; HttpOnly"},
		{&moved, "Set-Cookie", "path=/v2;path=/v2/x", "path=/v2;path=/api/x"},
		{&moved, "Set-Cookie", "a=b; Path=/", "a=b; Path=/"},
		{&moved, "Set-Cookie", "a=b", "a=b"},
		{&stripped, "Location", "/", "/api/"},
		{&stripped, "Location", "/x", "/api/x"},
		{&stripped, "Location", "https://shop.example", "https://shop.example/api"},
		{&stripped, "Location", "https://shop.example?a", "https://shop.example/api?a"},
		{&stripped, "Location", "//evil.example/x", "//evil.example/x"},
		{&stripped, "Set-Cookie", "JSESSIONID=1.w1; Path=/; Secure", "JSESSIONID=1.w1; Path=/api; Secure"},
		{&stripped, "Set-Cookie", "JSESSIONIDSSO=1; Path=/; Secure", "JSESSIONIDSSO=1; Path=/; Secure"},
		{&stripped, "Set-Cookie", `a=b; path="/x"`, "a=b; path=/api/x"},
		{&below, "Location", "/v2", "/"},
		{&below, "Location", "/v2/x", "/x"},
		{&below, "Location", "/v2//evil.example/x", "/evil.example/x"},
		{&below, "Set-Cookie", "a=b; Path=/v2", "a=b; Path=/"},
		{&other, "Location", "http://10.0.0.5:9000/x", "https://shop.example/x"},
		{&other, "Location", "http://10.0.0.5/x", "http://10.0.0.5/x"},
		{&other, "Location", "/x", "/x"},
		{&other, "Set-Cookie", `a=b; Path="/x"`, `a=b; Path="/x"`},
		{&own, "Location", "http://10.0.0.5:9000/x", "https://shop.example/x"},
		{&own, "Location", "http://10.0.0.6:9000/x", "http://10.0.0.6:9000/x"},
		{&own, "Location", "http://shop.example/x", "http://shop.example/x"},

		// After the prefix is removed, browsers would read the rest of these paths as a URL of
		// another host, so the leading slashes, backslashes and tabs are collapsed.
		{&below, "Location", `/v2/\evil.example`, "/evil.example"},
		{&below, "Location", "/v2/\t/\\/evil.example", "/evil.example"},

		// The application already writes the public prefix, which it knows from its configuration
		// or from X-Forwarded-Prefix, so the prefix is not added again.
		{&stripped, "Location", "https://shop.example/api/realms/master/login", "https://shop.example/api/realms/master/login"},
		{&stripped, "Location", "/api?a", "/api?a"},
		{&stripped, "Location", "/apix", "/api/apix"},
		{&stripped, "Set-Cookie", "AUTH_SESSION_ID=1; Path=/api/realms/master/", "AUTH_SESSION_ID=1; Path=/api/realms/master/"},
		{&stripped, "Set-Cookie", "JSESSIONID=1; Path=/api", "JSESSIONID=1; Path=/api"},
		{&announced, "Location", "/api/login", "/api/login"},
		{&announced, "Location", "http://10.0.0.5:9000/api/login", "https://shop.example/api/login"},
		{&announced, "Location", "/login", "/api/login"},
		{&outer, "Location", "/outer/api/login", "/outer/api/login"},
		{&nested, "Location", "/app/v1/x", "/app/x"},
		{&nested, "Location", "/app/x", "/app/x"},

		// The application has paths of its own that happen to start with the public prefix, so the
		// prefix is still added.
		{&repeated, "Location", "/api/items/", "/api/api/items/"},
		{&repeated, "Set-Cookie", "a=b; Path=/api/items", "a=b; Path=/api/api/items"},
		{&internal, "Location", "http://10.0.0.5:9000/api/items", "https://shop.example/api/api/items"},

		// A redirect to https is never downgraded, and does not lead to the port for plain HTTP.
		{&plain, "Location", "HTTPS://10.0.0.5:9000/x", "https://shop.example/x"},
		{&plain, "Location", "http://10.0.0.5:9000/x", "http://shop.example:8080/x"},
		{&plainWithPort, "Location", "https://10.0.0.5:9000/x", "https://shop.example:8443/api/x"},
		{&plainWithPort, "Location", "https://shop.example:8443/x", "https://shop.example:8443/api/x"},
		{&plainWithPort, "Location", "https://shop.example:9443/x", "https://shop.example:9443/x"},

		{&hostSession, "Set-Cookie", "__Host-SID=1; Secure; Path=/", "__Host-SID=1; Secure; Path=/"},
		{&moved, "Set-Cookie", "__host-a=1; Path=/v2", "__host-a=1; Path=/v2"},
		{&stripped, "Set-Cookie", "a=b; Path=", "a=b; Path="},

		{&front, "Location", "https://shop.example/v2", "https://shop.example/api"},
		{&front, "Location", "http://inner:8080/v2", "http://inner:8080/api"},
	} {
		if got := rewriteResponse(t, &Answer{Back: *c.back}, c.name+": "+c.line+"\r\n"); got != c.name+": "+c.want+"\r\n" {
			t.Errorf("%+v: %s became %s, want %s", *c.back, c.line, got, c.want)
		}
	}
	if same.Needed() || !moved.Needed() || !stripped.Needed() || !other.Needed() || !own.Needed() {
		t.Error("Needed")
	}
}

// neighborAt is a Router with another application at one path, which is also served below /api.
type neighborAt string

func (n neighborAt) LeadsToNeighbor(prefixed, unchanged string) bool {
	return unchanged == string(n) && prefixed == "/api"+unchanged
}

func TestOnlyAnApplicationThatMayKnowItsPrefixCanNameANeighbor(t *testing.T) {
	for _, c := range []struct{ forwardedPrefix, location, want string }{
		{"/api", "/auth", "/auth"},
		{"/api", "https://shop.example/auth", "https://shop.example/auth"},
		{"/api", "/login", "/api/login"},
		{"/api", "http://10.0.0.5:9000/auth", "https://shop.example/api/auth"},
		{"", "/auth", "/api/auth"},
	} {
		back := Back{Public: "/api", Host: "shop.example", Sent: "10.0.0.5:9000", Scheme: "https", Asked: "shop.example",
			ForwardedPrefix: c.forwardedPrefix, Router: neighborAt("/auth")}
		if got := rewriteResponse(t, &Answer{Back: back}, "Location: "+c.location+"\r\n"); got != "Location: "+c.want+"\r\n" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRewritingDoesNotAllocate(t *testing.T) {
	request, answers := ForRequests(parseChanges("set X-A: $client_ip", "remove B", "remove X-B3-*"), nil), ForAnswers(parseChanges("set X-A: a $host", "remove Server", "remove X-B3-*"), nil)
	a := &Answer{Headers: answers, Back: Back{Public: "/api", Worker: "/v2", Host: "a", Sent: "b", Scheme: "https", Asked: "a"}}
	head := []byte("HTTP/1.1 200 OK\r\nServer: x\r\nLocation: http://b/v2\r\nSet-Cookie: a=b; Path=/v2\r\n\r\n")
	out, to := make([]byte, 0, 1024), make([]byte, 0, 1024)
	var r http1.Response
	if n := testing.AllocsPerRun(100, func() {
		out = append(out[:0], "Host: a\r\nB: c\r\nX-B3-Flags: 1\r\n"...)
		if _, lines := request.Request(out, 0, 3, &values); lines != 2 {
			t.Fatal(lines)
		}
		r.Reset()
		if _, err := r.Parse(head, http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		to = a.Head(&r, head, to[:0], &values)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
