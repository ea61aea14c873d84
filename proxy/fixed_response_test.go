package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func settingHeaders(pairs ...string) fsm.HeaderChanges {
	return fsm.HeaderChanges{Set: headerPairs(pairs...)}
}

func TestFixedResponses(t *testing.T) {
	r := startRules(t, nil,
		fsm.Rule{ResponseHeaders: settingHeaders("X-All", "1")},
		fsm.Rule{PathPrefix: "/echo", ResponseHeaders: settingHeaders("Content-Type", "text/html", "Content-Encoding", "gzip", "Cache-Control", "max-age=5")},
		fsm.Rule{Path: "/robots.txt", Action: "respond", Status: 200, Body: "Disallow: /\n", ResponseHeaders: settingHeaders("Cache-Control", "max-age=9")},
		fsm.Rule{Path: "/empty", Action: "respond", Status: 204},
		fsm.Rule{Path: "/same", Action: "respond", Status: 304},
		fsm.Rule{Path: "/echo/closed", Action: "respond", Status: 503, Body: "<p>Closed", ErrorPages: []fsm.ErrorPage{{Status: 503, Text: "page"}}},
		fsm.Rule{PathRegex: "^/echo/(.*)", Action: "respond", Status: 200, Body: "$1"},
		fsm.Rule{PathRegex: "^/json/(.*)", Action: "respond", Status: 200, Body: `{"a":"$1"}`, ResponseHeaders: settingHeaders("Content-Type", "application/json")},
	)
	const plain = "text/plain; charset=utf-8"
	for request, want := range map[string]string{
		"GET /robots.txt":      "200|" + plain + "|12|max-age=9||Disallow: /\n",
		"POST /robots.txt":     "200|" + plain + "|12|max-age=9||Disallow: /\n",
		"HEAD /robots.txt":     "200|" + plain + "|12|max-age=9||",
		"OPTIONS /empty":       "204|||no-store||",
		"GET /same":            "304|||no-store||",
		"GET /echo/closed":     "503|text/html; charset=utf-8|9|no-store||<p>Closed",
		"GET /echo/%3Cb%3E%0A": "200|" + plain + "|4|max-age=5|nosniff|<b>\n",
		"GET /json/%22%3C":     `200|application/json|16|no-store|nosniff|{"a":"\"\u003c"}`,
	} {
		method, target, _ := strings.Cut(request, " ")
		for _, s := range r.requestAllWays(method, target, map[string]string{"POST": "unread"}[method], "accept: application/json") {
			h := s.responseHeader
			got := strings.Join([]string{fmt.Sprint(s.status), h("Content-Type"), h("Content-Length"), h("Cache-Control"), h("X-Content-Type-Options"), s.body}, "|")
			if got != want || s.target != "" || h("X-All") != "1" || h("Content-Encoding") != "" {
				t.Errorf("%s by %s: got %q, want %q; forwarded as %q", request, s.way, got, want, s.target)
			}
		}
	}
}

func TestUnreadBodyOfAFixedResponseIsNoRequest(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{Path: "/empty", Action: "respond", Status: 204})
	const body = "GET /smuggled HTTP/1.1\r\nHost: localhost\r\n\r\n"
	c := dial(t, r.addr)
	c.send(fmt.Sprintf("POST /empty HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
	c.read("POST").want(t, 204, "")
	c.send("GET /next HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.web\r\n\r\n")
	c.read("GET").want(t, 200, "ok")
	if got := r.web.requests(); len(got) != 1 || got[0].target() != "/next" || len(r.ajp.requests()) > 0 {
		t.Errorf("the workers got %d and %d requests", len(got), len(r.ajp.requests()))
	}
	if a := r.do("POST /empty HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10000000\r\n\r\n"); a.StatusCode != 204 || !a.Close {
		t.Errorf("with a long body: %s, closing %t", a.Status, a.Close)
	}
}

func TestAccessRulesApplyToFixedResponses(t *testing.T) {
	r := startRules(t, nil)
	r.setRules(
		fsm.Rule{Action: "respond", Status: 200, Body: "content", ResponseHeaders: settingHeaders("Cache-Control", "max-age=9", "Content-Type", "a/b")},
		fsm.Rule{PathPrefix: "/office", AllowClients: []string{"10.0.0.0/8"}},
		fsm.Rule{PathPrefix: "/certificate", ClientCertificate: "required"},
		fsm.Rule{PathPrefix: "/secure", RedirectToHTTPS: new(true)},
		fsm.Rule{PathPrefix: "/login", Auth: r.basicAuth()},
		fsm.Rule{PathPrefix: "/rare", RateLimit: perDay(1, "")},
	)
	r.get("/rare").want(t, 200, "content")
	r.get("/login", basicLogin("alice:secret")).want(t, 200, "content")
	for target, status := range map[string]int{"/office": 403, "/office//a": 403, "//office": 400, "/certificate": 403, "/secure": 308, "/login": 401, "/rare": 429} {
		a := r.get(target)
		isCacheable := status >= 400 && a.Header.Get("Cache-Control") != "no-store"
		if a.StatusCode != status || strings.Contains(a.text, "content") || isCacheable || a.Header.Get("Content-Type") == "a/b" {
			t.Errorf("%s: got %s %v %q, want %d", target, a.Status, a.Header, a.text, status)
		}
	}
}

func TestFixedErrorIsAStatusForGRPC(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{Action: "respond", Status: 503, Body: "Back soon"})
	r.peer.Request(1, true, "POST", "/shop.Orders/List", "content-type: application/grpc", "te: trailers")
	if a := r.peer.WaitResponse(1); a.Status != 200 || a.Fields["grpc-status"] != "14" || a.Fields["grpc-message"] != "Back soon" {
		t.Errorf("got %d %v", a.Status, a.Fields)
	}
}

func TestFixedErrorIsNoFailureOfTheApplication(t *testing.T) {
	for status, want := range map[int]outcome.Kind{200: outcome.Local, 404: outcome.Refused, 503: outcome.Refused} {
		r := startProxy(t, nil)
		r.register("w1", startWorker(t, respondWithName("w1")))
		r.setRules(fsm.Rule{Action: "respond", Status: status})
		r.get("/page").want(t, status, "")
		r.wantOutcome(appid.ID{Path: "/"}, want)
	}
}
