//go:build check

package console

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/intercept"
	"github.com/quorate/quorate/test/e2ekit"
)

// Performs everyday operator tasks in the browser against a real cluster, and checks that the
// command line gives the same results.
func TestCheckConsoleJobs(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{})
	reader := time.FixedZone("Asia/Kolkata", 5*3600+1800) // the operator's time zone
	var from, to time.Time
	runInThePast(c, func(now func() time.Time) {
		c.StartWorker("app-1", "/shop")
		c.StartWorker("app-2", "/api")
		c.StartWorker("app-3", "/api")
		// The console accepts times in whole seconds and shows the state at the end of that second,
		// so end() waits until the current second is over.
		end := func() time.Time {
			second := now().Truncate(time.Second)
			e2ekit.WaitFor(t, e2ekit.Timeout, "the next second", func() error {
				if now().Sub(second) < time.Second {
					return errors.New("not yet")
				}
				return nil
			})
			return second
		}
		from = end()
		// Retry, because the command fails until the leader has upgraded the log schema, shortly
		// after the cluster has formed.
		e2ekit.WaitFor(t, e2ekit.Timeout, "/api to be closed", func() error {
			return expectOutput(c, 0, "held", "hold", "--context", "/api", "--reason", "wrong prices")
		})
		to = end()
		c.Must(expectOutput(c, 0, "released", "release", "--context", "/api"))
	})
	c.AwaitWorkersUp("app-1", "app-2", "app-3")
	c.Must(expectOutput(c, 0, "held", "hold", "app-1", "--reason", "new disk"))

	at := c.Replicas[c.FollowerIndex()]
	b := startBrowser(t)
	callDevTools(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: reader.String()})
	// job performs one task twice: by clicking, starting from the Overview page, and by running the
	// CLI command. Both must show the expected text.
	job := func(what, answer string, clicks func(), command ...string) {
		t.Helper()
		b.open(at.Admin, "/")
		b.waitTitle("Overview")
		b.clicks, b.texts = 0, 0
		began := time.Now()
		clicks()
		b.waitText(answer)
		t.Logf("figure: %s: %s, %s to type, %s; in a terminal: quorate %s", what, textfmt.Plural(b.clicks, "click", "clicks"),
			textfmt.Plural(b.texts, "text", "texts"), time.Since(began).Round(time.Millisecond), strings.Join(command, " "))
		where := []string{"--addr", at.Admin}
		if command[0] == "replay" {
			where = []string{"--dir", at.Dir}
		}
		if out := e2ekit.Run(t, append(command, where...)...); !strings.Contains(out, answer) {
			t.Errorf("%s: quorate %s does not say %q:\n%s", what, strings.Join(command, " "), answer, out)
		}
	}

	job("why does /shop answer 503?", "app-1", func() {
		b.click("Trace /shop")
		b.waitTitle("Trace request")
		b.waitText("503", "put on hold by", "new disk")
	}, "why", "/shop")
	b.click("Release…")
	b.delayResponses()
	b.click("Release")
	b.waitText("Released")
	b.click("Close")
	b.waitText("The request is routed to app-1")
	c.AwaitWorkersUp("app-1")

	job("take app-2 out for an update", "app-2", func() {
		b.click("Workers")
		b.waitTitle("Workers")
		b.click("Drain… app-2")
		b.fill("Reason (recorded in the history)", "version 2")
		b.waitText("Every affected application remains available on other workers", "quorate drain app-2 --reason 'version 2'")
		b.click("Drain")
		b.waitText("Time remaining", "version 2")
	}, "drain", "app-2", "--no-wait")
	b.open(at.Admin, "/act?do=drain&worker=app-2&idle=5s")
	b.waitText("app-2 is drained. You can update it now")
	b.click("Release…")
	b.click("Release")
	b.waitText("Released")
	c.AwaitWorkersUp("app-2")

	job("who stopped /api last night?", "wrong prices", func() {
		b.click("History")
		b.waitTitle("History")
		b.fill("Worker, replica or application", "/api")
		b.click("Filter")
		b.waitText("Events for /api", "(command line)")
	}, "events", "--since", "1d")
	// Select the operator's event, because a later observation can quote the same reason.
	b.click("View the state at this time", "wrong prices", "(command line)")
	b.waitText("Viewing the state as of")
	b.click("Applications")
	b.waitTitle("Applications")
	b.waitText("Viewing the state as of", "Out of service on all workers", "wrong prices")
	b.click("Return to live view")
	b.waitTextGone("Viewing the state as of")
	b.waitTextGone("wrong prices")

	job("is it safe to restart lb1?", "quorum", func() {
		b.waitRow("lb1", "yes: the other replicas keep quorum")
	}, "status")
	c.Must(expectOutput(c, 0, "Any one replica can be stopped", "status"))

	job("what changed between 14:00 and 14:10?", "wrong prices", func() {
		b.click("History")
		b.waitTitle("History")
		b.fill("From", from.In(reader).Format(time.TimeOnly))
		b.fill("To", to.In(reader).Format("3:04:05 PM")) // the format that the pages display
		b.click("Compare")
		b.waitTitle("Compare")
		b.waitRow("/api", `hold "wrong prices"`)
	}, "replay", "diff", from.UTC().Format(time.RFC3339), to.UTC().Format(time.RFC3339))
	b.checkNoErrors("the daily jobs")
}

// delayResponses delays the responses to changes until a live update has removed the dialog's form, as can
// happen on a busy host.
func (b *tab) delayResponses() {
	b.t.Helper()
	mustEvalJS[chromedp.Void](b, `() => {
		const send = fetch
		window.fetch = async (...all) => {
			const answer = await send(...all)
			while (all[1].method && document.querySelector('dialog form')) await new Promise(done => setTimeout(done, 10))
			return answer
		}
	}`)
}

// expectOutput runs a command against replica i. It returns an error unless the command succeeds
// and prints want.
func expectOutput(c *e2ekit.Cluster, i int, want string, args ...string) error {
	code, out, complaints := c.RunCLI(i, args...)
	if code != 0 || !strings.Contains(out, want) {
		return errors.New("quorate " + strings.Join(args, " ") + ": " + out + complaints)
	}
	return nil
}

// runInThePast starts the replicas with their clocks ten hours behind and runs the callback, whose
// now argument returns the replicas' time. It then restarts the replicas with the correct time.
func runInThePast(c *e2ekit.Cluster, do func(now func() time.Time)) {
	c.T.Helper()
	const ago = 10 * time.Hour
	program, clock := filepath.Join(c.Dir, "program"), filepath.Join(c.Dir, "clock")
	c.Must(errors.Join(intercept.WithoutVDSO(c.Program, program), intercept.SetClock(clock, -ago)))
	for _, r := range c.Replicas {
		r.Command = func(cmd *exec.Cmd) {
			cmd.Path = program
			cmd.Err = intercept.Clock(cmd, clock)
		}
	}
	c.StartAll()
	do(func() time.Time { return time.Now().Add(-ago) })
	for i, r := range c.Replicas {
		c.StopReplica(i)
		r.Command = nil
	}
	c.StartAll()
}
