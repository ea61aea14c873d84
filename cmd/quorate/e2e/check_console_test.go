//go:build check

package e2e

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/jepsen-lite/intercept"
)

// Performs everyday operator tasks in the browser against a real cluster, and checks that the
// command line gives the same results.
func TestCheckConsoleJobs(t *testing.T) {
	t.Parallel()
	c := prepare(t, clusterConfig{})
	reader := time.FixedZone("Asia/Kolkata", 5*3600+1800) // the operator's time zone
	var from, to time.Time
	c.lastNight(func(now func() time.Time) {
		c.worker("app-1", "/shop")
		c.worker("app-2", "/api")
		c.worker("app-3", "/api")
		// Timestamps are entered in whole seconds and refer to the end of that second.
		end := func() time.Time {
			second := now().Truncate(time.Second)
			waitFor(t, patience, "the next second", func() error {
				if now().Sub(second) < time.Second {
					return errors.New("not yet")
				}
				return nil
			})
			return second
		}
		from = end()
		// Retry, because the leader upgrades the log schema shortly after the cluster has formed.
		waitFor(t, patience, "/api to be closed", func() error { return c.obeys(0, "held", "hold", "--context", "/api", "--reason", "wrong prices") })
		to = end()
		c.must(c.obeys(0, "released", "release", "--context", "/api"))
	})
	c.waitUp("app-1", "app-2", "app-3")
	c.must(c.obeys(0, "held", "hold", "app-1", "--reason", "new disk"))

	at := c.Replicas[c.follower()]
	b := startBrowser(t)
	devtools(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: reader.String()})
	// job starts on the Overview page. Both the clicks and the command must produce the expected
	// answer.
	job := func(what, answer string, clicks func(), command ...string) {
		t.Helper()
		b.open(at.Admin, "/")
		b.on("Overview")
		b.clicks, b.texts = 0, 0
		began := time.Now()
		clicks()
		b.sees(answer)
		t.Logf("figure: %s: %s, %s to type, %s; in a terminal: quorate %s", what, textfmt.Plural(b.clicks, "click", "clicks"),
			textfmt.Plural(b.texts, "text", "texts"), time.Since(began).Round(time.Millisecond), strings.Join(command, " "))
		where := []string{"--addr", at.Admin}
		if command[0] == "replay" {
			where = []string{"--dir", at.Dir}
		}
		if out := output(t, append(command, where...)...); !strings.Contains(out, answer) {
			t.Errorf("%s: quorate %s does not say %q:\n%s", what, strings.Join(command, " "), answer, out)
		}
	}

	job("why does /shop answer 503?", "app-1", func() {
		b.click("Trace /shop")
		b.on("Trace request")
		b.sees("503", "put on hold by", "new disk")
	}, "why", "/shop")
	b.click("Release…")
	b.lateAnswers()
	b.click("Release")
	b.sees("Released")
	b.click("Close")
	b.sees("The request is routed to app-1")
	c.waitUp("app-1")

	job("take app-2 out for an update", "app-2", func() {
		b.click("Workers")
		b.on("Workers")
		b.click("Drain… app-2")
		b.fill("Reason (recorded in the history)", "version 2")
		b.sees("Every affected application remains available on other workers", "quorate drain app-2 --reason 'version 2'")
		b.click("Drain")
		b.sees("Time remaining", "version 2")
	}, "drain", "app-2", "--no-wait")
	b.open(at.Admin, "/act?do=drain&worker=app-2&idle=5s")
	b.sees("app-2 is drained. You can update it now")
	b.click("Release…")
	b.click("Release")
	b.sees("Released")
	c.waitUp("app-2")

	job("who stopped /api last night?", "wrong prices", func() {
		b.click("History")
		b.on("History")
		b.fill("Worker, replica or application", "/api")
		b.click("Filter")
		b.sees("Events for /api", "(command line)")
	}, "events", "--since", "1d")
	b.click("View the state at this time", "wrong prices")
	b.sees("Viewing the state as of")
	b.click("Applications")
	b.on("Applications")
	b.sees("Viewing the state as of", "Out of service on all workers", "wrong prices")
	b.click("Return to live view")
	b.lacks("Viewing the state as of")
	b.lacks("wrong prices")

	job("is it safe to restart lb1?", "quorum", func() {
		b.seesRow("lb1", "yes: the other replicas keep quorum")
	}, "status")
	c.must(c.obeys(0, "Any one replica can be stopped", "status"))

	job("what changed between 14:00 and 14:10?", "wrong prices", func() {
		b.click("History")
		b.on("History")
		b.fill("From", from.In(reader).Format(time.TimeOnly))
		b.fill("To", to.In(reader).Format("3:04:05 PM")) // the format that the pages display
		b.click("Compare")
		b.on("Compare")
		b.seesRow("/api", `hold "wrong prices"`)
	}, "replay", "diff", from.UTC().Format(time.RFC3339), to.UTC().Format(time.RFC3339))
	b.blameless("the daily jobs")
}

// delayResponses delays fetch responses until a live update has removed the dialog's form, as can
// happen on a busy host.
func (b *tab) lateAnswers() {
	b.t.Helper()
	mustEval[chromedp.Void](b, `() => {
		const send = fetch
		window.fetch = async (...all) => {
			const answer = await send(...all)
			while (document.querySelector('dialog form')) await new Promise(done => setTimeout(done, 10))
			return answer
		}
	}`)
}

// expectOutput runs a command against replica i. It returns an error unless the command succeeds
// and prints want.
func (c *cluster) obeys(i int, want string, args ...string) error {
	code, out, complaints := c.quorate(i, args...)
	if code != 0 || !strings.Contains(out, want) {
		return errors.New("quorate " + strings.Join(args, " ") + ": " + out + complaints)
	}
	return nil
}

// runInThePast starts the replicas with their clocks ten hours behind and calls do, passing a
// function that returns the replicas' time. It then restarts the replicas with the correct time.
func (c *cluster) lastNight(do func(now func() time.Time)) {
	c.t.Helper()
	const ago = 10 * time.Hour
	program, clock := filepath.Join(c.Dir, "program"), filepath.Join(c.Dir, "clock")
	c.must(errors.Join(intercept.WithoutVDSO(c.Program, program), intercept.SetClock(clock, -ago)))
	for _, r := range c.Replicas {
		r.Command = func(cmd *exec.Cmd) {
			cmd.Path = program
			cmd.Err = intercept.Clock(cmd, clock)
		}
	}
	c.startAll()
	do(func() time.Time { return time.Now().Add(-ago) })
	for i, r := range c.Replicas {
		c.stop(i)
		r.Command = nil
	}
	c.startAll()
}
