package apphealth

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// serve routes a request, whose outcome is onW1 if that worker receives it, and otherwise a success.
func (r *rig) serve(onW1 outcome.Kind, cookies ...string) {
	f := request("localhost", "/shop", cookies...)
	d := route.Decide(r.Table(), f)
	d.Begin()
	defer d.End()
	d.Responded(200)
	if d.Node.Route == "w1" {
		d.RecordResult(f, route.Result{Kind: onW1})
	} else {
		d.RecordOutcome(outcome.Served)
	}
	time.Sleep(20 * time.Millisecond)
}

func TestOnlyOutcomesThatBlameAWorkerEjectIt(t *testing.T) {
	for kind := range outcome.NumKinds {
		run(t, 2, fsm.Application{OutlierDetection: true}, func(r *rig) {
			for range 1000 {
				r.serve(kind)
			}
			if kind.BlamesWorker() {
				r.want("w1 /shop ejected")
			} else {
				r.want("")
			}
		})
	}
}

func TestLongPollsOfOneWorkersSessionsMakeNoOutlier(t *testing.T) {
	run(t, 2, fsm.Application{OutlierDetection: true}, func(r *rig) {
		for range 1000 {
			r.serve(outcome.Served)
			r.serve(outcome.Abandoned, "JSESSIONID=a.w1")
		}
		r.want("")
	})
}

func TestLongDownloadDoesNotBlockTheTrialOfAnEjectedWorker(t *testing.T) {
	run(t, 2, fsm.Application{OutlierDetection: true}, func(r *rig) {
		r.traffic(5, "/shop", "w1")
		r.want("w1 /shop ejected")
		r.traffic(2, "/shop")
		time.Sleep(15 * time.Second)
		testenv.Eventually(t, "a trial request", func() bool {
			d := route.Decide(r.Table(), request("localhost", "/shop"))
			d.Begin()
			d.Responded(200) // and it never ends
			return d.Node.Route == "w1"
		})
		r.traffic(5, "/shop")
		r.want("")
	})
}

func TestOneSessionMakesNoOutlier(t *testing.T) {
	for sessions, want := range map[int]string{1: "", 5: "w1 /shop outlier"} {
		run(t, 2, fsm.Application{}, func(r *rig) {
			for i := range 1000 {
				r.serve(outcome.Served)
				r.serve(outcome.WorkerError, fmt.Sprintf("JSESSIONID=%d.w1", i%sessions))
			}
			r.want(want)
		})
	}
}

func TestExemptRequestsMakeNoOutlier(t *testing.T) {
	for isJudged, want := range map[bool]string{false: "", true: "w1 /shop ejected"} {
		run(t, 2, fsm.Application{OutlierDetection: true}, func(r *rig) {
			settings := *r.Table().State().Settings()
			settings.Rules = []fsm.Rule{{PathPrefix: "/shop", Judge: &isJudged}, {Judge: new(false)}}
			r.apply(fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
			for range 1000 {
				r.serve(outcome.WorkerError)
			}
			r.want(want)
		})
	}
}

// avoidingTraffic is like traffic for /shop, but its requests have a time, so that they avoid a failing worker.
func (r *rig) avoidingTraffic(seconds int, broken ...string) map[string]int {
	count := map[string]int{}
	for range 200 * seconds {
		f := request("localhost", "/shop")
		f.Now = time.Now().UnixNano()
		count[r.send(f, broken...)]++
		time.Sleep(5 * time.Millisecond)
	}
	return count
}

func TestAvoidedWorkerIsReportedSoon(t *testing.T) {
	for ejects, want := range map[bool]string{false: "w1 /shop outlier", true: "w1 /shop ejected"} {
		run(t, 3, fsm.Application{OutlierDetection: ejects}, func(r *rig) {
			r.avoidingTraffic(10)
			if got := r.avoidingTraffic(6, "w1"); got["w1"] != 4 {
				t.Errorf("the workers have received %v", got)
			}
			r.want("")
			r.avoidingTraffic(6, "w1")
			r.want(want)
			r.avoidingTraffic(30)
			r.want("")
		})
	}
}
