package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// A workerScript is what a worker does with a request, in any protocol.
type workerScript struct {
	status int // 0 sends no response
	then   ending
}

type ending int

const (
	completes ending = iota
	closes
	hangs
)

// endings lists the ways in which a forwarded request can end.
var endings = []struct {
	name        string
	worker      workerScript
	leavesAfter time.Duration // the client's patience, from the worker's last action; 0 is unlimited
	want        outcome.Kind
}{
	{"success", workerScript{200, completes}, 0, outcome.Served},
	{"4xx", workerScript{404, completes}, 0, outcome.ClientError},
	{"501", workerScript{501, completes}, 0, outcome.ClientError},
	{"5xx", workerScript{500, completes}, 0, outcome.WorkerError},
	{"closed before the headers", workerScript{0, closes}, 0, outcome.NoResponse},
	{"timeout before the headers", workerScript{0, hangs}, 0, outcome.NoResponse},
	{"closed in the body", workerScript{200, closes}, 0, outcome.Incomplete},
	{"timeout in the body", workerScript{200, hangs}, 0, outcome.Incomplete},
	{"client gives up before the headers", workerScript{0, hangs}, minAbandonedWait, outcome.Abandoned},
	{"client gives up in the body", workerScript{200, hangs}, minAbandonedBodyWait + time.Second, outcome.Abandoned},
	{"canceled download", workerScript{200, hangs}, time.Nanosecond, outcome.ClientLeft},
}

// A scriptedResponse writes the parts of a response in one protocol.
type scriptedResponse struct {
	begin    func(status int) // sends the headers and a part of the body
	complete func(status int)
}

// startScripted registers a worker whose requests go to play. If that returns false, the connection or
// stream is aborted.
func (r *rig) startScripted(protocol string, play func(scriptedResponse) bool) {
	switch protocol {
	case "http1":
		r.register("w1", startWorker(r.t, func(c net.Conn, _ *receivedRequest) bool {
			return play(scriptedResponse{
				func(status int) {
					fmt.Fprintf(c, "HTTP/1.1 %d X\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n", status)
				},
				func(int) { io.WriteString(c, "0\r\n\r\n") }})
		}))
	case "ajp":
		r.register("w1", startAJP(r.t, func(c *ajpConn, _ *ajptest.Request) bool {
			return play(scriptedResponse{
				func(status int) { c.writePackets(ajptest.Head(status), ajptest.Body("part")) },
				func(int) { c.writePackets(ajptest.End) }})
		}).worker, isAJP)
	default:
		r.startH2Worker("w1", func(w http.ResponseWriter, _ *http.Request) {
			begin := func(status int) {
				if protocol == "grpc" {
					w.Header().Set("Content-Type", "application/grpc")
					status = 200
				}
				w.WriteHeader(status)
				io.WriteString(w, grpcMessage[:6])
				w.(http.Flusher).Flush()
			}
			complete := func(status int) {
				io.WriteString(w, grpcMessage[6:])
				w.Header().Set(http.TrailerPrefix+"Grpc-Status", map[int]string{200: "0", 404: "5", 500: "13", 501: "12"}[status])
			}
			if !play(scriptedResponse{begin, complete}) {
				panic(http.ErrAbortHandler)
			}
		})
	}
}

// Every ending has the same outcome in every protocol, and every consumer counts it once. A request whose
// worker pauses for a second is parked meanwhile.
func TestEveryEndingIsCountedOnceAndAlike(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	var cases sync.WaitGroup // they mostly wait, so all run at once
	for _, protocol := range []string{"http1", "ajp", "h2", "grpc"} {
		for _, pause := range []time.Duration{0, time.Second} {
			for _, e := range endings {
				cases.Go(func() {
					t.Run(fmt.Sprint(protocol, "/", e.name, "/pause ", pause), func(t *testing.T) {
						testEnding(t, protocol, pause, e.worker, e.leavesAfter, e.want)
					})
				})
			}
		}
	}
	cases.Wait()
}

func testEnding(t *testing.T, protocol string, pause time.Duration, script workerScript, leavesAfter time.Duration, want outcome.Kind) {
	if protocol == "grpc" && want == outcome.ClientError {
		want = outcome.Served // NOT_FOUND is an ordinary result of a call
	}
	timesOut := script.then == hangs && leavesAfter == 0
	r := startForCalls(t, func(c *Config) {
		if c.Upstream.Retry.Max = new(0); timesOut {
			c.Upstream.ResponseTimeout, c.Upstream.Upgrade.IdleTimeout = 5*time.Second, 5*time.Second
		}
	})
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	received := make(chan struct{})
	r.startScripted(protocol, func(response scriptedResponse) bool {
		if time.Sleep(pause); script.status != 0 {
			response.begin(script.status)
			<-received
			time.Sleep(pause)
		}
		if leavesAfter > 0 {
			time.AfterFunc(leavesAfter, leave)
		}
		switch script.then {
		case completes:
			response.complete(script.status)
		case hangs:
			<-t.Context().Done()
		}
		return script.then == completes
	})
	r.setApplication(fsm.Application{Protocol: map[string]string{"h2": fsm.ProtocolHTTP2}[protocol]})
	roll := fsm.Roll{Path: "/", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Host: "w1", Port: 8080}}}
	start := roll.StartCommand(0)
	start.Origin = fsm.FromOperator
	r.apply(start)

	response, err := r.send(ctx, "application/"+protocol, "/", nil)
	close(received)
	finish(response, err)

	r.wantOutcome(appid.ID{Path: "/"}, want)
	failed, counted := countOf(want.FailsUser()), countOf(want != outcome.ClientLeft)
	if w := r.Hour().Workers["w1"]; w.Requests != 1 || w.Errors != failed || r.TakeTrouble(appid.ID{Path: "/"})["w1"].Failed != failed {
		t.Errorf("the worker has %d requests and %d errors", w.Requests, w.Errors)
	}
	if v := r.Table().RolloutOutcomes()[0].Old.Drawn; v.Requests != float64(counted) || v.Failures != float64(failed) {
		t.Errorf("the version has %+v", v)
	}
	if got := r.ApplicationErrors(); timesOut && got[0].Unanswered != 1 {
		t.Errorf("the request was not overdue: %+v", got)
	}
}

func countOf(happened bool) uint64 {
	if happened {
		return 1
	}
	return 0
}

// wantOutcome checks what the consumers say about the proxy's only request.
func (r *rig) wantOutcome(id appid.ID, want outcome.Kind) {
	r.t.Helper()
	testenv.Eventually(r.t, "the request to end", func() bool { return r.Stats().Requests > 0 && r.Stats().InFlight == 0 })
	var once outcome.Counts
	once[want] = 1
	failed, minute := countOf(want.FailsUser()), r.Hour().Minute
	found := r.Requests(&requestlog.Query{Limit: 9}).Requests
	series := fmt.Sprintf("quorate_application_outcomes_total{context=%s,failed=%t,outcome=%s}", id.Path, want.FailsUser(), want)
	for consumer, agrees := range map[string]bool{
		"request search":   len(found) == 1 && found[0].Kind == want && found[0].Context == string(id.Path),
		"ranking of paths": r.Requests(&requestlog.Query{Top: "errors"}).Paths[0].Errors == int(failed),
		"metrics":          gatherSeries(r.t, r.Proxy)[series] == 1,
		"history":          r.ApplicationResponses()[id].Outcomes == once,
		"console":          minute.Sites[id.String()].Outcomes == once && uint64(minute.All.Errors) == failed,
		"status":           !want.FailsUser() || slices.ContainsFunc(r.ApplicationErrors(), func(a errorrate.Application) bool { return a.Outcomes == once }),
	} {
		if !agrees {
			r.t.Errorf("%s does not count one %s request: %+v", consumer, want, found)
		}
	}
}

func TestLocalResponsesBelongToTheirApplication(t *testing.T) {
	withRule := func(rule fsm.Rule) func(*rig, *worker) {
		return func(r *rig, _ *worker) {
			settings := *r.state.Settings()
			settings.Rules = []fsm.Rule{rule}
			r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
		}
	}
	service := startWorker(t, respondWith("HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n"))
	for want, prepare := range map[outcome.Kind]func(*rig, *worker){
		outcome.Refused:      withRule(fsm.Rule{Action: "reject", Status: 503}),
		outcome.Local:        withRule(fsm.Rule{Action: "redirect", To: "https://shop.example/", Status: 302}),
		outcome.ProxyError:   withRule(fsm.Rule{Auth: fsm.Auth{Type: "forward", URL: "http://" + service.addr, Timeout: 10_000}}),
		outcome.NotConnected: func(_ *rig, w *worker) { w.kill() },
		outcome.NoWorker:     func(r *rig, _ *worker) { r.apply(fsm.Command{Op: fsm.OpStop, Route: "w1", Whole: true}) },
		outcome.Maintenance: func(r *rig, _ *worker) {
			r.apply(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Context: "/"})
		},
		outcome.NoFailover: func(r *rig, _ *worker) {
			r.setApplication(fsm.Application{Failover: new(false)})
			r.register("w2", service)
			r.setLoad("w1", -1)
		},
	} {
		t.Run(want.String(), func(t *testing.T) {
			r, w := startProxy(t, nil), startWorker(t, respondWithName("w1"))
			r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
			r.register("w1", w)
			prepare(r, w)
			r.get("/page", sessionOfW1)
			r.wantOutcome(appid.ID{Path: "/"}, want)
		})
	}
}

func TestEventStreamIsServedHoweverItEnds(t *testing.T) {
	r := startProxy(t, nil)
	w := startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n\n\r\n"))
	r.register("w1", w)
	response, err := http.Get("http://" + r.addr)
	whileOpen := r.ApplicationErrors()
	w.kill()
	finish(response, err)
	r.wantOutcome(appid.ID{Path: "/"}, outcome.Served)
	for _, got := range [][]errorrate.Application{whileOpen, r.ApplicationErrors()} {
		if len(got) != 1 || got[0].Requests != 1 || got[0].Answered != 1 {
			t.Errorf("the status counts %+v, want one served request", got)
		}
	}
}

func TestClientAbandonsOnlyARequestThatItHasSentAtOnce(t *testing.T) {
	_, x := routedExchange(t, 1)
	x.timing.start = time.Now().Add(-minAbandonedWait)
	for partial, want := range map[bool]outcome.Kind{false: outcome.Abandoned, true: outcome.ClientLeft} {
		x.facts.PartialBody, x.body.present, x.body.complete = partial, partial, partial
		if got := x.outcomeOfLocal(new(local.Response)); got != want {
			t.Errorf("streamed body %t: got %s, want %s", partial, got, want)
		}
	}
}

func TestRequestThatIsAbandonedOnAnOutlierHasHung(t *testing.T) {
	for state, want := range map[string]outcome.Kind{route.HealthOutlier: outcome.Hung, route.HealthUnhealthy: outcome.Abandoned} {
		_, x := routedExchange(t, 1)
		x.timing.start = time.Now().Add(-minAbandonedWait)
		x.trip.since, x.attempts = x.timing.start, x.first[:]
		x.attempt.decision.Context = new(route.Context) // which the monitor does not know
		x.attempt.decision.Context.SetHealth(&route.Health{State: state})
		x.attempt.countOutcome(&attemptError{kind: failedClientGone})
		if got := x.outcomeOfLocal(&local.Response{Outcome: x.result.outcome}); got != want {
			t.Errorf("%s: got %s, want %s", state, got, want)
		}
	}
}

func TestSilentGRPCStreamIsServedOnceItHasAResponse(t *testing.T) {
	s := stubStream(t)
	if s.establishStream(); s.x.result.outcome != outcome.Unknown {
		t.Errorf("before the response: got %s", s.x.result.outcome)
	}
	s.x.result = result{status: 200, streamed: true, closedBy: "quorate", cause: errResponseTimeout}
	if got := s.x.attempt.outcomeOfResponse(); got != outcome.Served {
		t.Errorf("after the idle timeout: got %s", got)
	}
}

func TestFailuresThatAreNotTheWorkersFault(t *testing.T) {
	for f, want := range map[*attemptError]outcome.Kind{
		{kind: failedResponse, err: errAborted}: outcome.ProxyError,
		{kind: failedDial, dial: health.Local}:  outcome.ProxyError,
		{kind: failedFull, dial: health.Local}:  outcome.Overloaded,
		{kind: failedBody}:                      outcome.Refused,
		{kind: failedLimit}:                     outcome.Refused,
		{kind: failedClientGone}:                outcome.ClientLeft,
	} {
		a := attempt{x: new(exchange)}
		if got := a.outcomeOfError(f); got != want {
			t.Errorf("%+v: got %s, want %s", f, got, want)
		}
	}
}

func TestOutcomeOfAnInterruptedResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			result  result
			silence time.Duration
			want    outcome.Kind
		}{
			{result{status: 200, closedBy: "worker", streamed: true}, 0, outcome.Incomplete},
			{result{status: 200, closedBy: "quorate", cause: errRequestTimeout}, minPollInterval, outcome.Incomplete},
			{result{status: 200, closedBy: "quorate", cause: errRequestTimeout}, 0, outcome.Refused},
			{result{status: 200, closedBy: "quorate", cause: errAborted}, 0, outcome.ProxyError},
			{result{status: 200, closedBy: "client"}, minAbandonedBodyWait, outcome.Abandoned},
			{result{status: 200, closedBy: "client"}, minAbandonedBodyWait - 1, outcome.ClientLeft},
			{result{status: 500, closedBy: "client"}, 0, outcome.WorkerError},
		} {
			a := attempt{x: new(exchange)}
			a.x.grpc, a.x.result, a.x.trip.since = c.result.streamed, c.result, time.Now().Add(-c.silence)
			if got := a.outcomeOfResponse(); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		}
	})
}

func TestSilentRequestIsOverdueOnceUnlessItIsAStream(t *testing.T) {
	for _, c := range []struct {
		silence  time.Duration
		streamed bool
		want     int
	}{{30 * time.Minute, false, 0}, {40 * time.Minute, false, 1}, {40 * time.Minute, true, 0}} {
		s := stubStream(t)
		s.x.result.streamed = c.streamed
		s.x.p.stats.forApplication(appid.ID{Path: "/"}).meter.Add(outcome.Served, 0, nil)
		for range 2 {
			s.checkAbort(time.Now(), time.Now().Add(-c.silence), time.Minute)
		}
		if got := s.x.p.ApplicationErrors()[0]; int(got.Unanswered) != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
