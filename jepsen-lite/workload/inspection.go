package workload

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/proxy"
)

// Probe is a GET request whose right answers are known in a steady state. An answer is the name of
// the worker that responded successfully, or otherwise the status code.
type Probe struct {
	Who        string // the kind of client, such as "visitor" or "tester"
	Host, Path string
	Cookie     string // the Cookie header, if any

	// Want lists the answers that repeated requests must get: the healthy workers, or a status code.
	Want []string
	// Remote lists workers in other zones than the replica's. Those in Want can occur, but need not.
	Remote []string
	// App is the context path that status must report as unavailable exactly if no worker is in
	// Want. If it is empty, status is not inspected.
	App string
}

// Witness gives an inspection access to one replica.
type Witness interface {
	// Request sends the probe's request and returns the answer.
	Request(ctx context.Context, p Probe) (answer string, err error)
	// Why returns the answer that the replica predicts for the probe's request.
	Why(ctx context.Context, p Probe) (answer string, err error)
	// ReportsUnavailable reports whether the replica's status says that app has no available worker.
	ReportsUnavailable(ctx context.Context, app string) (bool, error)
	// FullWorkers returns the workers for which sessions are queued on the replica.
	FullWorkers(ctx context.Context) []string
}

// ConvergeWithin is how long a replica may take after a fault to route correctly, and then to report
// correctly. It allows for the 5 s between the probes of an unreachable worker, and for the time
// that status waits before it reports a problem.
const ConvergeWithin = 20 * time.Second

// Inspect records a history.Survey and the history.Report operations for one probe on the named
// replica, and reports whether all of them were right. It repeats each observation until it is
// right or ConvergeWithin has passed, so the caller must keep the state steady meanwhile. A 503 can
// take longer, because requests first wait for a worker. Inspect records nothing more once ctx is done.
func Inspect(ctx context.Context, record *history.Writer, replica string, w Witness, p Probe) bool {
	right, limit := true, ConvergeWithin
	if slices.Contains(p.Want, "503") {
		limit += proxy.DefaultWaitWorker
	}
	observe := func(o history.Operation, look func(*history.Operation) bool) {
		o.Via, o.Began, o.Outcome = replica, time.Now(), history.OK
		for !look(&o) && ctx.Err() == nil {
			if time.Since(o.Began) > limit {
				right = false
				break
			}
			syncutil.Sleep(ctx, 200*time.Millisecond)
		}
		if o.Ended = time.Now(); ctx.Err() == nil {
			record.Add(o)
		}
	}
	var answers []string
	want := slices.Sorted(slices.Values(p.Want))
	least := 6*len(want) - 2 // number of requests in a series
	observe(history.Operation{Kind: history.Survey, Who: p.Who, What: "GET " + p.Path}, func(o *history.Operation) bool {
		var required []string
		answers, required, o.Note = sampleAnswers(ctx, w, p, least)
		// A short series can miss a wrong worker by chance, and repeating it makes that likely.
		if slices.ContainsFunc(answers, func(a string) bool { return !slices.Contains(want, a) }) {
			least = 20 * len(want)
		}
		o.Saw, o.Want = strings.Join(answers, " "), strings.Join(required, " ")
		return o.Saw == o.Want
	})
	if !right {
		return false // the state is not steady, so the reports have nothing to agree with
	}
	limit = ConvergeWithin
	observe(history.Operation{Kind: history.Report, Who: history.WhyReport, What: fmt.Sprintf("GET %s of a %s", p.Path, p.Who), Saw: strings.Join(answers, " ")}, func(o *history.Operation) bool {
		var err error
		o.Claim, err = w.Why(ctx, p)
		o.Note = textfmt.ErrorText(err)
		if !slices.Contains(answers, o.Claim) {
			// Even in a steady state, the replica can have moved its new sessions to another zone.
			if current, required, _ := sampleAnswers(ctx, w, p, least); slices.Equal(current, required) {
				answers, o.Saw = current, strings.Join(current, " ")
			}
		}
		return slices.Contains(answers, o.Claim)
	})
	if p.App == "" {
		return right
	}
	served := slices.ContainsFunc(answers, func(a string) bool { return !isStatusCode(a) })
	observe(history.Operation{Kind: history.Report, Who: history.StatusReport, What: p.App, Saw: availability(served)}, func(o *history.Operation) bool {
		unavailable, err := w.ReportsUnavailable(ctx, p.App)
		if o.Claim, o.Note = availability(!unavailable), textfmt.ErrorText(err); err != nil {
			o.Claim = noAnswer
		}
		return o.Claim == o.Saw
	})
	return right
}

// noAnswer stands for a request or query that failed without a response.
const noAnswer = "nothing"

// sampleAnswers returns the distinct answers to a series of requests in sorted order, and the last
// error as text. The series ends with a wrong answer, or once it has the least number of requests
// and every right answer has occurred. Other clients advance the same round-robin position, so a
// worker with a small share can take many requests to appear. A full worker receives no new sessions
// while another has room, so required is p.Want without the full and remote workers that did not appear.
func sampleAnswers(ctx context.Context, w Witness, p Probe, least int) (answers, required []string, note string) {
	most := 40 * len(p.Want)
	seen, excused := map[string]bool{}, slices.Clone(p.Remote)
	isMissing := func(name string) bool { return !seen[name] && !slices.Contains(excused, name) }
	for n := 1; n <= least || (n <= most && slices.ContainsFunc(p.Want, isMissing)); n++ {
		answer, err := w.Request(ctx, p)
		if err != nil {
			answer, note = noAnswer, err.Error()
		}
		if seen[answer] = true; !slices.Contains(p.Want, answer) {
			break
		}
		if n%least == 0 && len(seen) < len(p.Want) {
			excused = append(excused, w.FullWorkers(ctx)...)
		}
	}
	required = slices.DeleteFunc(slices.Sorted(slices.Values(p.Want)), func(name string) bool { return !seen[name] && !isMissing(name) })
	return slices.Sorted(maps.Keys(seen)), required, note
}

func isStatusCode(answer string) bool { return strings.Trim(answer, "0123456789") == "" }

func availability(available bool) string {
	if available {
		return history.Available
	}
	return history.Unavailable
}
