package proxy

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/loopdetect"
)

// ExplainForTest is what `quorate why` runs.
var ExplainForTest func(*Proxy, api.WhyRequest) api.Why

// An admissionCase is a request to which one stage of admission applies.
type admissionCase struct {
	stage    string
	config   func(*Config)
	rule     func(*fileRig) fsm.Rule
	request  string // the method, the target and any header lines, separated by |
	before   int    // how often the request has been sent before
	want     string // the worker's name, or the status of a local response
	mentions string // a part of the explanation
}

func withRule(r fsm.Rule) func(*fileRig) fsm.Rule { return func(*fileRig) fsm.Rule { return r } }

func headerFile(name string) func(*fileRig) fsm.Rule {
	return func(r *fileRig) fsm.Rule { return fsm.Rule{RequestHeaderFiles: headerPairs("X-Key", r.path(name))} }
}

var admissionCases = []admissionCase{
	{stage: "own health check", config: ofCluster("one"), request: "GET|/|" + loopdetect.Check + ": " + loopdetect.Name("one"), want: "508", mentions: "health check"},
	{stage: "ACME challenge", config: func(c *Config) { c.KeyAuthorization = func(token string) string { return token + ".key" } },
		request: "GET|" + acmeChallengePath + "token", want: "200", mentions: "ACME"},
	{stage: "rule matching", rule: withRule(fsm.Rule{PathPrefix: "/old", ReplacePrefix: "/two"}), request: "GET|/old/a", want: "w2", mentions: "shared.rules[0]"},
	{stage: "method", config: func(c *Config) { c.DisallowedMethods = []string{"DELETE"} }, request: "DELETE|/", want: "405", mentions: "traffic.disallowed_methods"},
	{stage: "final recipient", request: "OPTIONS|/|Max-Forwards: 0", want: "200", mentions: "final recipient"},
	{stage: "final recipient", request: "OPTIONS|/|Max-Forwards: 1", want: "w1"},
	{stage: "ready path", config: func(c *Config) { c.ReadyPath = "/.ready" }, request: "GET|/.ready", want: "200", mentions: "traffic.ready_path"},
	{stage: "ready path", config: func(c *Config) { c.ReadyPath, c.NotReady = "/.ready", func() []string { return []string{"starting"} } }, request: "GET|/.ready?a", want: "503"},
	{stage: "listener redirect", config: func(c *Config) { c.Listeners[0].RedirectToHTTPS = true }, request: "GET|/", want: "308", mentions: "redirect_to_https"},
	{stage: "path", request: "GET|/a/../b", want: "400", mentions: "traffic.path.dot_segments"},
	{stage: stageRules, rule: withRule(fsm.Rule{RedirectToHTTPS: new(true)}), request: "GET|/|X-Forwarded-Proto: https", want: "308", mentions: "shared.rules[0]"},
	{stage: stageRules, config: trustLoopback, rule: withRule(fsm.Rule{RedirectToHTTPS: new(true)}), request: "GET|/|X-Forwarded-Proto: https", want: "w1"},
	{stage: stageRules, config: trustLoopback, rule: withRule(fsm.Rule{AllowClients: []string{"127.0.0.0/8"}}), request: "GET|/|X-Forwarded-For: 192.0.2.7", want: "403", mentions: "shared.rules[0]"},
	{stage: stageRules, config: func(c *Config) { c.Listeners[0].RulesPort = 80 }, rule: withRule(fsm.Rule{Ports: []int{80}, Action: "reject", Status: 410}), request: "GET|/", want: "410"},
	{stage: "rate limit", rule: withRule(fsm.Rule{RateLimit: perDay(1, "")}), request: "GET|/", want: "w1"},
	{stage: "rate limit", rule: withRule(fsm.Rule{RateLimit: perDay(1, "")}), request: "GET|/", before: 1, want: "429", mentions: "rate_limit"},
	{stage: "forwarding headers", rule: withRule(fsm.Rule{RequestHeaders: fsm.HeaderChanges{Set: headerPairs("X-Forwarded-Proto", "https")}}), request: "GET|/", want: "w1", mentions: "shared.rules[0]"},
	{stage: "authentication", rule: func(r *fileRig) fsm.Rule { return fsm.Rule{Auth: r.basicAuth()} }, request: "GET|/|" + basicLogin("alice:secret"), want: "w1", mentions: "only after authentication"},
	{stage: "upgrade", request: "GET|/|Connection: upgrade|Upgrade: other", want: "w1", mentions: "upstream.upgrade.protocols"},
	{stage: "body size", rule: withRule(fsm.Rule{BodyBytes: new(int64(10))}), request: "POST|/|Content-Length: 11", want: "413", mentions: "shared.rules[].body_bytes"},
	{stage: "fixed response", rule: withRule(fsm.Rule{Action: "respond", Status: 202}), request: "GET|/", want: "202", mentions: "fixed response of shared.rules[0]"},
	{stage: "fixed response", rule: withRule(fsm.Rule{Action: "respond", Status: 202, AllowClients: []string{"none"}}), request: "GET|/", want: "403"},
	{stage: "files", rule: func(r *fileRig) fsm.Rule { return r.rule("/static", "www", "") }, request: "GET|/static/a.txt", want: "200", mentions: "a.txt"},
	{stage: "files", rule: func(r *fileRig) fsm.Rule { return r.rule("/static", "www", "") }, request: "GET|/static/b.txt", want: "404"},
	{stage: "files", rule: func(r *fileRig) fsm.Rule { return r.rule("/static", "www", "workers") }, request: "GET|/static/b.txt", want: "w1"},
	{stage: "header files", rule: headerFile("www/a.txt"), request: "GET|/", want: "w1", mentions: "X-Key"},
	{stage: "header files", rule: headerFile("www/missing"), request: "GET|/", want: "503", mentions: "request_header_files"},
}

func TestEveryAdmissionStageHasRequest(t *testing.T) {
	for _, s := range admission {
		if !slices.ContainsFunc(admissionCases, func(c admissionCase) bool { return c.stage == s.name }) {
			t.Errorf("add a request for the stage %q to admissionCases", s.name)
		}
	}
}

func TestWhyAgreesWithRequests(t *testing.T) {
	for _, c := range admissionCases {
		t.Run(c.stage, func(t *testing.T) {
			r := startFiles(t, c.config, "www/a.txt")
			for _, name := range []string{"w1", "w2"} {
				r.register(name, startWorker(t, respondWith("HTTP/1.1 204 No Content\r\nWorker: "+name+"\r\n\r\n")))
			}
			r.apply(fsm.Command{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/two"}},
				fsm.Command{Op: fsm.OpRemove, Route: "w2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}})
			if c.rule != nil {
				r.setRules(c.rule(r))
			}
			parts := strings.Split(c.request, "|")
			send := func() string {
				client := dial(t, r.addr)
				client.send(strings.Join(slices.Concat([]string{parts[0] + " " + parts[1] + " HTTP/1.1", "Host: localhost"}, parts[2:], []string{"\r\n"}), "\r\n"))
				response := client.read(parts[0])
				return cmp.Or(response.Header.Get("Worker"), strconv.Itoa(response.StatusCode))
			}
			for range c.before {
				send()
			}
			why := ExplainForTest(r.Proxy, api.WhyRequest{Method: parts[0], Host: "localhost", Path: parts[1], Headers: parts[2:],
				Scheme: "http", Port: r.cfg.Listeners[0].Listener.Addr().(*net.TCPAddr).Port})
			explained := why.Worker
			if why.Status != nil {
				explained += strconv.Itoa(*why.Status)
			}
			if got := send(); got != c.want || explained != c.want || !strings.Contains(fmt.Sprint(why.Steps), c.mentions) {
				t.Errorf("the request got %s, and why says %s; want %s and %q in %v", got, explained, c.want, c.mentions, why.Steps)
			}
		})
	}
}
