package cli

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/test/clitest"
)

func TestReplayCommandsUseTheObservations(t *testing.T) {
	dir := historytest.Incident(t)
	later := historytest.Observe(t, dir, "lb1", "21:40:00")
	later.See("21:40:10", 6, api.Event{Op: observation.Slow, Route: "app-1"}, api.Event{Op: observation.Lost, Route: "app-2", Flapping: true},
		api.Event{Op: observation.Override, Route: "blog-1", Context: "/blog", Code: "STOP"})
	later.Count("21:40:00", observation.Traffic{Context: "/shop", Requests: 100, Abandoned: 10}).Stop("21:41:00", 6)
	const day = "2026-11-24T"
	for _, c := range []struct {
		args           string
		code           int
		want, unwanted string // separated by |
	}{
		{"state --at @21:03:30Z", 0, "90 unreachable|3 workers, 1 available|/shop unavailable: app-1 unreachable, app-2 unreachable (seen by lb1, lb2)", ""},
		{"state --at @21:01:20Z", 0, "90 suspect|lb2 could not reach it: connection refused; lb1 could|3 workers, 3 available", ""},
		{"state --at @21:30:00Z", 0, "90 unknown|3 workers, 3 unknown", "90 up|available"},
		{"state --at @21:30:00Z -o json", 0, `"unobserved":true`, "observers"},
		{"state", 0, "Observed at 21:41:00 UTC by lb1|90 slow|90 suspect|only intermittently|blog-1 /blog localhost stopped|3 workers, 2 available", "unknown"},
		{"why http://localhost/blog/", 0, "applied without a quorum: STOP blog-1 /blog (seen by lb1)|is stopped on blog-1|503", "accepts new sessions"},
		{"why --at @21:30:00Z http://localhost/blog/", 0, "blog-1 unknown", "blog-1 up"},
		{`bisect --when usable("/blog")==0 --since @21:40:00Z`, 0, "21:40:10 UTC: OVERRIDE blog-1 /blog STOP", ""},
		{"report --from @21:40:00Z", 0, "many clients gave up|the clients of 10 gave up|app-1 became slow", "4xx"},
		{"log --since @21:03:00Z --until @21:03:11Z", 0, "lb1 - LOST app-2|UNAVAILABLE", "lb2|BACK|CONFIG"},
		{"log --since @21:05:00Z --until @21:05:30Z", 0, "No change.", ""},
		{"log --since 5 --until 6", 0, "HOLD|blog-1 held|RELEASE", "LOST|SHUTDOWN"},
		{"log -o json", 0, "HOLD", "LOST|START"},
		{"log -o json --observations", 0, "HOLD|LOST", ""},
		{"log -o json --op lost", 0, "LOST", "HOLD"},
		{"log --observations=false", 0, "HOLD", "LOST"},
		{"diff @21:02:00Z @21:03:30Z", 0, "+ observed app-1 unreachable: connection refused (seen by lb1, lb2)", "No change"},
		{"diff @21:03:30Z @21:05:00Z", 0, "- observed /shop unavailable", "+"},
		{"diff @21:03:30Z @21:30:00Z", 0, "unknown which workers were reachable", "- observed"},
		{"why --at @21:03:30Z http://localhost/shop/", 0, "lb1, lb2 could not reach app-1, app-2|app-1 unreachable|503 unless it responds", ""},
		{`bisect --when usable("/shop")==0`, 0, "first true at 4, 21:03:12 UTC: LOST app-2 connection refused, seen by lb2", ""},
		{`bisect --when usable("/blog")==0`, 0, "first true at 5, 21:06:00 UTC: HOLD blog-1", ""},
		{`bisect --when unavailable("/shop")`, 0, "21:03:10 UTC: UNAVAILABLE /shop", ""},
		{`bisect --when worker("app-1").unreachable`, 0, "21:03:12", ""}, // not while the replicas disagreed
		{`bisect --when usable("/shop")==0 --since @21:02:00Z`, 0, "21:03:12", ""},
		{`bisect --when usable("/shop")==0 --since @21:04:00Z`, 0, "already true", ""},
		{`bisect --when usable("/shop")==0 --until @21:03:00Z`, 1, "true only at the start", "observing"},
		{`bisect --when problem("disk_full") --until @22:00:00Z`, 1, "never true|no replica was observing for some of that time", ""},
		{"info", 0, "observed by lb2: 2026-11-24T21:00:00Z to 2026-11-24T21:10:00Z, no gaps", ""},
		{"report --to @21:10:00Z", 0, "21:00:00 to 21:10:00|2 applications were affected|/shop: 220 of 600 requests failed", ""},
		{"report --from 5 --to 6 -o json", 0, `"applications":[{"name":"/blog"`, "app-1"},
		{"report --context /blog/", 0, "Limited to what can concern /blog.|1 application was affected|21:08:00 200 40 unknown|blog-1 put on hold", "/shop|app-1"},
		{"report --context localhost/shop --from @21:00:30Z", 0, "/shop: 220 of|app-1 unreachable", "blog"},
		{"report --context /shpo", 1, `no application "/shpo"; known names: /blog, /shop`, "Report"},
		{"report -o html", 0, "<!doctype html>\n|&lt;script&gt;", "<script"},
		{"report --from soon", 2, "--from", ""},
		{"report --to soon", 2, "--to", ""},
		{"report --to 7", 2, "index 7: the history ends at 6", ""},
		{"report --to @22:30:00Z", 0, "21:30:00 to 22:30:00", ""},
		{"report --from 5 --to @22:30:00Z", 0, "21:06:00 to 22:30:00", ""},
		{"state --at soon", 2, "--at", ""},
		{"diff 1 7", 1, "the history ends at 6", ""},
		{"log --follow --until 5", 2, "--follow cannot be used with --until", ""},
		{"log --worker absent", 0, "", "No change|app-1"},
		{"log --until 5 -o json", 0, "HOLD", "No change"},
		{`bisect --when usable("/blog")==0 --since 5`, 0, "already true at the start of the range, at 5", ""},
		{`bisect --when usable("/blog")==0 --since @20:00:00Z`, 0, "already true at the start of the range, at 1", ""},
		{"report -o pdf", 2, "must be text, json or html", ""},
		{"report --from 6 --to 5", 2, "is later than --to", ""},
		{"report --from @23:00:00Z", 2, "the history ends at", ""},
	} {
		var output strings.Builder
		code := run(append([]string{"replay", "--dir", dir}, strings.Fields(strings.ReplaceAll(c.args, "@", day))...), nil, &output, &output)
		out := output.String()
		for strings.Contains(out, "  ") {
			out = strings.ReplaceAll(out, "  ", " ")
		}
		isRight := code == c.code
		for want := range strings.SplitSeq(c.want, "|") {
			isRight = isRight && strings.Contains(out, want)
		}
		for unwanted := range strings.SplitSeq(c.unwanted, "|") {
			isRight = isRight && (unwanted == "" || !strings.Contains(out, unwanted))
		}
		if !isRight {
			t.Errorf("replay %s: want exit code %d, %q and no %q, but got %d:\n%s", c.args, c.code, c.want, c.unwanted, code, out)
		}
	}
}

func TestFollowingTheLogPrintsEachObservationOnce(t *testing.T) {
	dir := historytest.Incident(t)
	synctest.Test(t, func(t *testing.T) {
		lost := func(worker string) api.Event { return api.Event{Op: observation.Lost, Route: worker} }
		lb1 := historytest.Observe(t, dir, "lb1", "21:40:00").See("21:40:10", 6, lost("at-start"))
		lb2 := historytest.Observe(t, dir, "lb2", "21:40:00").See("21:40:02", 6, lost("too-early"))
		time.Sleep(time.Until(historytest.At("21:40:20")))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		var output strings.Builder
		exited := make(chan int, 1)
		go func() {
			exited <- runContext(ctx, []string{"replay", "--dir", dir, "log", "--follow", "--since", "2026-11-24T21:40:05Z"}, nil, &output, &output)
		}()
		synctest.Wait()
		lb1.See("21:40:20", 6, lost("first-of-two"), lost("second-of-two"))
		time.Sleep(2 * time.Second)
		synctest.Wait()
		lb2.See("21:40:15", 6, lost("copied-late"))
		if code := <-exited; code != 0 {
			t.Errorf("exit code %d", code)
		}
		for worker, want := range map[string]int{"too-early": 0, "at-start": 1, "first-of-two": 1, "second-of-two": 1, "copied-late": 1} {
			if got := strings.Count(output.String(), worker); got != want {
				t.Errorf("%s appears %d times, want %d:\n%s", worker, got, want, &output)
			}
		}
	})
}

func TestReportCoversBothEntriesAndObservations(t *testing.T) {
	dir := historytest.Sample(t)
	t.Chdir(dir)
	runOffline("replay report --dir .").want(t, 0, "20:59:58 to 21:09:40")
	historytest.Observe(t, dir, "lb1", "20:59:50").Stop("21:00:00", 8391)
	runOffline("replay report --dir .").want(t, 0, "20:59:50 to 21:09:40")
}

func TestReplayOmitsUnlistedObservations(t *testing.T) {
	dir := historytest.Sample(t)
	t.Chdir(dir)
	historytest.Observe(t, dir, "lb1", "21:09:39").See("21:09:41", 8412, api.Event{Op: observation.Checked, Route: "app-1"})
	if r := runOffline("replay log --dir .").want(t, 0, "START"); strings.Contains(r.stdout, observation.Checked) {
		t.Errorf("the log lists a check:\n%s", r.stdout)
	}
}

func TestLogEndsAtAWriteErrorOrAnInterrupt(t *testing.T) {
	args := []string{"replay", "log", "--dir", historytest.Sample(t)}
	if code := run(args, nil, clitest.ClosedPipe(), io.Discard); code != 1 {
		t.Errorf("exit code %d after a write error, want 1", code)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var output strings.Builder
	runContext(ctx, args, nil, &output, &output)
	clitest.WantText(t, &output, "")
}
