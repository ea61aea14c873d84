package proxy

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testcert"
)

func (r *rig) setApplicationList(list ...fsm.Application) {
	r.t.Helper()
	s := fsm.DefaultSettings()
	s.Applications = list
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
}

// The requests go from the least to the most strict application, so each could reuse a connection
// of the one before.
func TestWorkerVerificationByApplication(t *testing.T) {
	ca := testcert.New("ca")
	for name, c := range map[string]struct {
		cert   testcert.Certificate
		passes []string
	}{
		"unknown CA":   {testcert.New("127.0.0.1"), []string{"none"}},
		"another name": {ca.Issue("other.example"), []string{"none", "ca"}},
		"valid":        {ca.Issue("127.0.0.1"), []string{"none", "ca", "full"}},
	} {
		for _, global := range []string{"none", "full"} {
			t.Run(name+" with "+global, func(t *testing.T) {
				r := startProxy(t, func(conf *Config) {
					conf.Upstream.TLS.RootCAs, conf.Upstream.TLS.Verify, conf.Upstream.Health = ca.Pool(), global, Health{Interval: time.Hour}
				})
				r.setApplicationList(fsm.Application{Context: "/none", VerifyWorkers: "none"},
					fsm.Application{Context: "/ca", VerifyWorkers: "ca"}, fsm.Application{Context: "/full", VerifyWorkers: "full"})
				startSNIWorker(t, r, nil, c.cert)
				r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/none", "/ca", "/full"}})
				if err := r.Check(t.Context(), "w1"); err != nil {
					t.Errorf("the worker is out of service for all applications: %v", err)
				}
				for _, mode := range []string{"none", "ca", "full", "", "none"} {
					passes := slices.Contains(c.passes, mode) || (mode == "" && slices.Contains(c.passes, global))
					if status := r.get("/" + mode).StatusCode; (status == 200) != passes {
						t.Errorf("/%s: status %d", mode, status)
					}
					var deployment route.Deployment
					for d := range r.Table().Deployments() {
						if d.Context.Application().VerifyWorkers == mode {
							deployment = d
						}
					}
					err := r.workers.health.ProbeApplication(t.Context(), &deployment, &fsm.HealthCheck{Path: "/", Timeout: 10_000}, "")
					if (err == nil) != passes {
						t.Errorf("health check of /%s: %v", mode, err)
					}
				}
			})
		}
	}
}

func TestVerifiedUpstreamsCloseWithTheWorker(t *testing.T) {
	r := startProxy(t, nil)
	startSNIWorker(t, r, nil, testcert.New("any"))
	worker := r.workers.targetOf("w1")
	lax := r.workers.verifiedUpstream(worker, r.workers.upstream(worker), "none")
	shared := r.workers.http2Upstream(worker, lax)
	if shared.verify != "none" {
		t.Errorf("HTTP/2 verifies with %s", shared.verify)
	}
	for _, wantOpen := range []bool{true, false} {
		for _, u := range []*upstream{lax, shared} {
			c, err := u.pool.Open(pool.Criteria{}, nil, func() bool { return false })
			if err == nil {
				u.pool.Drop(c, false)
			}
			if (err != pool.ErrClosed) != wantOpen {
				t.Errorf("open %t: %v", wantOpen, err)
			}
		}
		worker.retire()
	}
}

func TestWorkersCookieIsNeverDuplicated(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplicationList(fsm.Application{Context: "/", SessionCookie: "SID"})
	r.register("w1", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nSet-Cookie: SID=secret\r\nContent-Length: 0\r\n\r\n")))
	if got := r.get("/").Header["Set-Cookie"]; !slices.Equal(got, []string{"SID=secret", "SID_ALT=.w1; Path=/; HttpOnly"}) {
		t.Errorf("the response sets %q", got)
	}
	if got := r.Table().CookieConflicts(); got["w1"] != "SID" {
		t.Errorf("conflicts: %v", got)
	}
}

func TestEchoedCookieLeavesOtherClientsTheirAffinity(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplicationList(fsm.Application{Context: "/", SessionCookie: "SID"})
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		echo := ""
		if cookie := q.header("Cookie"); cookie != "" {
			echo = "Set-Cookie: " + cookie + "\r\n"
		}
		return respondWith("HTTP/1.1 200 OK\r\n"+echo+"Content-Length: 0\r\n\r\n")(c, q)
	}))
	if got := r.get("/", "Cookie: SID=mine").Header["Set-Cookie"]; !slices.Equal(got, []string{"SID=mine", "SID_ALT=.w1; Path=/; HttpOnly"}) {
		t.Errorf("the first client receives %q", got)
	}
	if got := r.get("/").Header.Get("Set-Cookie"); !strings.HasPrefix(got, "SID=.w1;") {
		t.Errorf("the second client receives %q", got)
	}
}

func TestEncodedBackslashByRule(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{PathPrefix: "/roles/admin", Action: "reject", Status: 403}, fsm.Rule{PathPrefix: "/roles", EncodedBackslash: "keep"})
	for target, want := range map[string]string{"/roles/CORP%5Cadmins": "200 /roles/CORP%5Cadmins", "/roles/admin%5Cx": "400 ", "/other/a%5Cb": "400 "} {
		for _, s := range r.requestAllWays("GET", target, "") {
			if got := fmt.Sprint(s.status, " ", s.target); got != want {
				t.Errorf("%s %s: %s, want %s", s.way, target, got, want)
			}
		}
		in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", target, nil)
		if named := len(in.Restrictions) == 1 && in.Restrictions[0].Setting == "shared.rules[].encoded_backslash"; named != (want == "400 ") {
			t.Errorf("restrictions of %s: %v", target, in.Restrictions)
		}
	}
}

func TestNoFileIsServedForABackslash(t *testing.T) {
	r := startFiles(t, nil, `www/a\b`, "www/c")
	r.setRules(r.rule("/", "www", ""), fsm.Rule{EncodedBackslash: "keep"})
	r.wantResponses(map[string]string{"/a%5Cb": "404", "/c": "file www/c"})
}
