package proxy

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

func TestRunningReplicaForgetsARetiredApplication(t *testing.T) {
	t.Parallel()
	r := startProxy(t, nil)
	id := appid.ID{Path: "/retired"}
	r.undeployed.mu.Lock()
	r.undeployed.byPath[id.Path] = map[string]*demandCounter{id.Host: {checked: time.Now().Add(-demandPeriod)}}
	r.undeployed.mu.Unlock()
	testenv.Eventually(t, "it to be forgotten", func() bool { return !r.undeployed.has(id) })
}

func TestClientThatLeavesAStalledUploadIsNoFailure(t *testing.T) {
	t.Parallel()
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	client := dial(t, r.addr)
	client.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\npart")
	testenv.Eventually(t, "the upload", func() bool { return r.Stats().InFlight == 1 })
	time.Sleep(2 * minAbandonedWait)
	client.Close()
	r.wantOutcome(appid.ID{Path: "/"}, outcome.ClientLeft)
}

func TestOnlyTheWaitForTheHeadersMakesAWorkerSlow(t *testing.T) {
	s, id := newStats(), appid.ID{Path: "/"}
	for worker, wait := range map[string]time.Duration{"slow": 7 * time.Second, "download": time.Millisecond} {
		r := record{application: id}
		r.Context, r.Worker, r.Status, r.Outcome = "/", worker, 200, outcome.Served
		r.Response, r.Duration = wait, time.Minute
		s.countForApplication(&r)
	}
	if got := s.forApplication(id).trouble; len(got) != 1 || got["slow"].Slow != 1 || got["slow"].SlowTime != 7*time.Second {
		t.Errorf("got %+v", got)
	}
}

func TestApplicationThatAnswersBetweenLongPollsIsNotHung(t *testing.T) {
	r := startProxy(t, nil)
	meter := r.stats.forApplication(appid.ID{Path: "/"}).meter
	for _, step := range []struct {
		kind   outcome.Kind
		isHung bool
	}{{outcome.Abandoned, true}, {outcome.Refused, true}, {outcome.Served, false}} {
		for range 20 {
			meter.Add(step.kind, time.Second, nil)
		}
		var minute errorrate.Minute
		minute.Add(&r.ApplicationErrors()[0])
		if got := errorrate.Judge(&minute); (got.Level == errorrate.Failing) != step.isHung {
			t.Errorf("after the %s requests: %+v", step.kind, got)
		}
	}
}

func TestOpenEventStreamCountsForItsVersion(t *testing.T) {
	r := startProxy(t, nil)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
	r.register("w1", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n\n\r\n")
		<-t.Context().Done()
		return false
	}))
	roll := fsm.Roll{Path: "/", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Host: "w1", Port: 8080}}}
	start := roll.StartCommand(0)
	start.Origin = fsm.FromOperator
	r.apply(start)

	response, err := http.Get("http://" + r.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	testenv.Eventually(t, "the open stream to count", func() bool {
		return r.Table().RolloutOutcomes()[0].Old.Drawn.Requests == 1 && r.Stats().InFlight == 1
	})
}
