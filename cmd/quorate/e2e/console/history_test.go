//go:build check

package console

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp/kb"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

func TestCheckConsoleComparesWithTheAuthorOfEachChange(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	leader, follower := c.LeaderIndex(), c.FollowerIndex()
	at := c.Replicas[leader].Admin
	before := c.Status(leader).Replica.AppliedIndex
	b := startBrowser(t)
	for _, change := range [][3]string{{"ann", "no_context_status", "410"}, {"bob", "rules", "- {path_prefix: /old, action: reject}"}} {
		b.open(at, "/settings/change?key=shared."+change[1])
		b.fill(valueField, change[2])
		b.fill("Your name", change[0])
		b.applyEdit()
	}
	removed := c.Replicas[follower].Name
	c.Must(expectOutput(c, leader, "removed", "replicas", "remove", removed, "--yes"))
	b.open(at, fmt.Sprint("/compare?from=", before))
	for _, row := range [][]string{{"no_context_status", "ann"}, {"rules", "bob"}, {"removed replica", removed}} {
		b.waitTrue(fmt.Sprintf("a difference with %q", row),
			"texts => [...document.querySelectorAll('#changes tr')].some(row => texts.every(text => row.innerText.includes(text)))", row)
	}
	b.audit("compare-authors")
}

func TestCheckConsoleShowsTheOutageOfItsOwnReplica(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	killed := c.LeaderIndex()
	own, other := c.Replicas[killed], c.OtherReplica(killed)
	b := startBrowser(t)
	waitBar := func(lane, replica string) {
		t.Helper()
		b.waitTrue(replica+" in the lane "+lane,
			"(lane, name) => [...document.querySelectorAll(`.lane[data-key^=${lane}] text`)].some(bar => bar.textContent === name)", lane, replica)
	}
	b.open(own.Admin, "/time")
	waitBar("Leader", own.Name)
	b.open(c.Replicas[other].Admin, "/time")
	c.KillReplica(killed)
	var successor string
	e2ekit.WaitFor(t, e2ekit.Timeout, "another leader", func() error {
		if successor = c.Status(other).Cluster.Leader; successor == "" || successor == own.Name {
			return fmt.Errorf("the leader is %q", successor)
		}
		return nil
	})
	waitBar("Unreachable", own.Name)
	waitBar("Leader", successor)
	meanwhile := time.Now()
	c.StartReplica(killed)
	c.AwaitHealthy(killed)

	// The replica first has to copy what the others have observed.
	b.open(own.Admin, "/time")
	waitBar("Unreachable", own.Name)
	b.audit("history-own-outage")
	b.open(own.Admin, "/time?at="+url.QueryEscape(meanwhile.UTC().Format(time.RFC3339Nano)))
	b.waitText("available, leader "+successor, own.Name+" is unreachable")
	waitBar("Leader", successor)
}

func TestCheckConsoleGoesToEarlierTimes(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	runInThePast(c, func(func() time.Time) { c.StartWorker("app-1", "/shop") })
	then := time.Now().Add(-9 * time.Hour).Truncate(time.Second)
	for _, reader := range [][2]string{{"en-GB", "Europe/Berlin"}, {"de-DE", "Europe/Berlin"}, {"en-US", "Asia/Kolkata"}} {
		b := startBrowser(t)
		callDevTools(b, emulation.SetLocaleOverride, emulation.SetLocaleOverrideParams{Locale: reader[0]})
		callDevTools(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: reader[1]})
		for _, format := range []string{"today", "clock"} {
			b.open(c.Replicas[0].Admin, "/time")
			printed := mustEvalJS[string](b, "at => "+format+".format(at)", then.UnixMilli())
			b.fill("Go to", printed)
			b.click("Go")
			b.waitTrue(printed, "at => document.getElementById('line')?.dataset.at === String(at)", then.Unix())
		}
	}

	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/time?length=1d")
	b.click("Point in time shown on all pages")
	b.press(kb.ArrowLeft)
	b.waitText("Viewing the state as of")
}
