package proxy

import (
	"crypto/tls"
	"net/http"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testcert"
)

func TestCapturesReachWorkersAndClientsWithoutAddingAHeader(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{
		PathRegex: "^/old/(.*)", When: []fsm.Condition{{Query: "q", Regex: "(?P<q>.*)"}}, RewritePath: "/new",
		RequestHeaders:  settingHeaders("X-Page", "$1", "X-Uri", "$request_uri"),
		ResponseHeaders: settingHeaders("Content-Disposition", `attachment; filename="${q}"`),
	})
	const target = "/old/a%0D%0AX-Added:%201?q=%22%0D%0AX-Added:+1"
	for _, s := range r.requestAllWays("GET", target, "") {
		if s.status != 200 {
			t.Fatalf("%s: status %d", s.way, s.status)
		}
		if s.header("X-Page") != "a%0D%0AX-Added:%201" || s.header("X-Uri") != target || s.header("X-Added") != "" {
			t.Errorf("%s: the worker got %q and %q", s.way, s.header("X-Page"), s.header("X-Uri"))
		}
		if got := s.responseHeader("Content-Disposition"); got != `attachment; filename="%22%0D%0AX-Added:%201"` || s.responseHeader("X-Added") != "" {
			t.Errorf("%s: the client got %s", s.way, got)
		}
	}
}

func TestAuthenticationServiceGetsTheHeadersOfItsRule(t *testing.T) {
	r := startRules(t, nil)
	service := startWorker(t, serviceResponse("200 OK", ""))
	auth := forwardAuth(service)
	auth.RequestHeaders = headerPairs("X-Original-URL", "$scheme://$host$request_uri", "X-Area", "$1", "X-Subject", "$client_subject")
	r.setRules(fsm.Rule{PathRegex: "^/([a-z]+)", Auth: auth})
	r.get("/%61dmin;a/b?c=1", "X-Area: public", "X-Subject: CN=root").want(t, 200, "ok")
	q := service.requests()[0]
	for name, want := range map[string]string{"X-Original-Url": "http://localhost/admin/b?c=1", "X-Area": "admin", "X-Subject": ""} {
		if got := q.header(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestClientCannotForgeItsSubject(t *testing.T) {
	for _, isFrontEnd := range []bool{false, true} {
		ca := testcert.New("ca")
		r, addr, anonymous := runTLS(t, func(c *Config) {
			c.Listeners[1].TLS.ClientAuth = tls.VerifyClientCertIfGiven
			c.Listeners[1].TLS.ClientCAs = ca.Pool()
			if isFrontEnd {
				trustLoopback(c)
			}
		})
		w := startWorker(t, respondWithName("w1"))
		r.register("w1", w)
		r.setRules(fsm.Rule{PathPrefix: "/api", RequestHeaders: fsm.HeaderChanges{Add: headerPairs("X-Subject", "$client_subject")}})
		known := anonymous.Transport.(*http.Transport).Clone()
		known.TLSClientConfig.Certificates = []tls.Certificate{ca.Issue("alice").TLS}
		t.Cleanup(known.CloseIdleConnections)
		subject := "CN=alice"
		if isFrontEnd { // the certificate is the load balancer's
			subject = ""
		}
		for i, c := range []struct {
			by         http.RoundTripper
			path, want string
		}{{known, "/api", subject}, {known, "/other", ""}, {anonymous.Transport, "/api", ""}} {
			request, _ := http.NewRequest("GET", "https://"+addr+c.path, nil)
			request.Header = http.Header{"X-Subject": {"CN=root"}, "X-Forwarded-For": {"192.0.2.1"}}
			response, err := c.by.RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if got := w.requests()[i].header("X-Subject"); got != c.want {
				t.Errorf("request %d, front end %t: got %q, want %q", i, isFrontEnd, got, c.want)
			}
		}
	}
}
