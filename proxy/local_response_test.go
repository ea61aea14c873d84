package proxy

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/testenv"
)

// raiseSchema upgrades the cluster state to the current schema version.
func (r *rig) raiseSchema() { r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}) }

// request sends a request and returns the response and its body.
func (r *rig) request(client *http.Client, method, path, accept string) (*http.Response, string) {
	r.t.Helper()
	q, err := http.NewRequest(method, "http://"+r.addr+path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	if accept != "" {
		q.Header.Set("Accept", accept)
	}
	a, err := client.Do(q)
	if err != nil {
		r.t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return a, string(body)
}

// A local error response uses the format that the client accepts: the operator's page or JSON. A
// worker's response is never replaced.
func TestLocalResponsesAreNegotiated(t *testing.T) {
	const html, text, program = "text/html; charset=utf-8", "text/plain; charset=utf-8", "application/json"
	eachProtocol(t, func(t *testing.T, client *http.Client) {
		r := runH2(t, nil)
		r.raiseSchema()
		r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
			body := "busy"
			if strings.HasPrefix(q.line, "HEAD ") {
				body = ""
			}
			_, err := io.WriteString(c, "HTTP/1.1 503 Busy\r\nContent-Length: 4\r\n\r\n"+body)
			return err == nil
		}))
		r.apply(
			fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
			fsm.Command{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/busy"}},
			fsm.Command{Op: fsm.OpStop, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/stopped"}})
		settings := *r.state.Settings()
		settings.Rules = []fsm.Rule{{ErrorPages: []fsm.ErrorPage{{Status: 404, Text: "<p>$host by $scheme"}, {Status: 503, Text: "Back soon. $request_id"}}}}
		r.apply(fsm.Command{Op: fsm.OpSettings, Settings: &settings})
		for _, c := range []struct {
			path, accept string
			status       int
			kind, begins string
			retry        string
		}{
			{"/none", "text/html,*/*;q=0.8", 404, html, "<p>127.0.0.1 by http", ""},
			{"/none", "application/json", 404, program, `{"status":404,"error":"No application is deployed at this path.","request_id":"`, ""},
			{"/stopped", "", 503, text, "Back soon. 0", "1"},
			{"/stopped", "application/json, text/plain, */*", 503, program, `{"status":503,`, "1"},
			{"/busy", "application/json", 503, "", "busy", ""},
			{"/a%00b", "", 400, text, "400 Bad Request\n\nThe request is malformed.\nRequest 0", ""},
		} {
			a, body := r.request(client, "GET", c.path, c.accept)
			if a.StatusCode != c.status || a.Header.Get("Content-Type") != c.kind || !strings.HasPrefix(body, c.begins) || a.Header.Get("Retry-After") != c.retry {
				t.Errorf("%s for %q: %s %v %q", c.path, c.accept, a.Status, a.Header, body)
			}
			if c.kind == program && !json.Valid([]byte(body)) {
				t.Errorf("no JSON: %q", body)
			}
			if head, none := r.request(client, "HEAD", c.path, c.accept); head.StatusCode != c.status || head.ContentLength != int64(len(body)) || none != "" {
				t.Errorf("HEAD %s: %s, %d bytes, %q; GET has %d", c.path, head.Status, head.ContentLength, none, len(body))
			}
		}
	})
}

// An application that is on hold on all workers serves the maintenance page, even if no worker has
// it deployed any more.
func TestMaintenancePageIsServed(t *testing.T) {
	eachProtocol(t, func(t *testing.T, client *http.Client) {
		r := runH2(t, nil)
		r.raiseSchema()
		r.register("w1", startWorker(t, respondWithName("w1")))
		hold := fsm.Command{Op: fsm.OpHold, Context: "/", By: "ops", Page: "<h1>Back at 10</h1>"}
		expect := func(status int, body, retry string) {
			t.Helper()
			if a, got := r.request(client, "GET", "/a", ""); a.StatusCode != status || got != body || a.Header.Get("Retry-After") != retry {
				t.Errorf("%s %v %q, want %d %q", a.Status, a.Header, got, status, body)
			}
		}
		r.apply(hold)
		expect(503, hold.Page, "60")
		r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
		expect(503, hold.Page, "60")
		r.register("w2", startWorker(t, respondWithName("w2")))
		expect(503, hold.Page, "60")
		if a, got := r.request(client, "GET", "/a", "application/json"); a.StatusCode != 503 || !strings.Contains(got, msgOnHold) {
			t.Errorf("%s %q", a.Status, got)
		}
		r.apply(fsm.Command{Op: fsm.OpRelease, Context: "/"})
		expect(200, "w2", "")
		testenv.Eventually(t, "the history counts the requests for the application", func() bool {
			return r.ApplicationResponses()[appid.ID{Path: "/"}].Class == [6]uint64{2: 1, 5: 4}
		})
	})
}

// The access log gives the reason for a refusal under the request's ID.
func TestAccessLogRecordsRefusalReason(t *testing.T) {
	access, lines := startAccessLog(t)
	r := startProxy(t, func(c *Config) { c.AccessLog = access })
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.setRules(
		fsm.Rule{PathPrefix: "/office", AllowClients: []string{"10.0.0.0/8"}},
		fsm.Rule{PathPrefix: "/secret", ClientCertificate: "required"},
		fsm.Rule{PathPrefix: "/gone", Action: "reject", Status: 410},
		fsm.Rule{PathPrefix: "/old", Action: "redirect", To: "/"})
	r.apply(fsm.Command{Op: fsm.OpHold, Context: "/shop", By: "ops"})
	want := map[string]string{
		"/":        "",
		"/old":     "",
		"/office":  "client not allowed by shared.rules[0]",
		"/secret":  "no client certificate, which shared.rules[1] requires",
		"/gone":    "rejected by shared.rules[2]",
		"/shop":    "application out of service",
		"/a%5cb":   "backslash in the path",
		"//office": "empty path segment changes the matching application",
	}
	for path := range want {
		r.get(path)
	}
	testenv.Eventually(t, "the access log is written", func() bool { return strings.Count(lines.String(), "\n") == len(want) })
	for line := range strings.Lines(lines.String()) {
		var got struct{ Path, Error string }
		if err := json.Unmarshal([]byte(line), &got); err != nil || got.Error != want[got.Path] {
			t.Errorf("%v: %s: %q, want %q", err, got.Path, got.Error, want[got.Path])
		}
	}
}
