//go:build check

package zones

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
)

// A demand describes the sessions that start in one zone. They start at a fixed rate, however slow the
// responses are, and use the addresses in turn.
type demand struct {
	zone      sitenet.Site
	addresses []string
	rate      int // new sessions per second
	length    int // requests per session, with a pause of one second between them
}

// zoneQuery marks each request with its client's zone.
const zoneQuery = "?zone="

func (d demand) runSession(c *loadgen.Client) {
	request := sitetest.SessionRequest
	request.Path += zoneQuery + d.zone.Name
	c.Send(request)
	for i := 1; i < d.length && c.Pause(time.Second); i++ {
		c.Send(request)
	}
}

func clientZone(r loadgen.Record) string {
	_, zone, _ := strings.Cut(r.Request.Path, zoneQuery)
	return zone
}

// sentFrom selects the requests of a zone's clients.
func sentFrom(zone sitenet.Site) func(loadgen.Record) bool {
	return func(r loadgen.Record) bool { return clientZone(r) == zone.Name }
}

// servedIn selects the requests that a zone's workers have served. Workers are named after their zones.
func servedIn(zone sitenet.Site) func(loadgen.Record) bool {
	return func(r loadgen.Record) bool { return r.IsServed() && strings.HasPrefix(r.Worker, zone.Name+"-") }
}

// crossesZones reports whether a worker outside the client's zone has served a request.
func crossesZones(r loadgen.Record) bool {
	return r.IsServed() && !strings.HasPrefix(r.Worker, clientZone(r)+"-")
}

// zoneLoads has one load for each demand.
type zoneLoads []*loadgen.Load

func startDemands(t *testing.T, demands ...demand) (loads zoneLoads) {
	for _, d := range demands {
		loads = append(loads, loadgen.Start(t, loadgen.Config{
			Targets: d.addresses, Rate: float64(d.rate), Sessions: true, Fresh: true, Timeout: e2ekit.Timeout, Visit: d.runSession,
		}))
	}
	return loads
}

// runFor waits until the clients have run for the given time and completed the given number of further
// requests. A busy host therefore prolongs a measurement instead of shrinking its sample.
func (loads zoneLoads) runFor(least time.Duration, requests int) {
	completed := func() (n int) {
		for _, load := range loads {
			n += len(load.Records())
		}
		return n
	}
	want := completed() + requests
	time.Sleep(least)
	for _, load := range loads { // a failure in any of them ends the test
		load.WaitUntil(fmt.Sprint(requests, " requests"), func(loadgen.Records) bool { return completed() >= want })
	}
}

func (loads zoneLoads) expectFailures() {
	for _, load := range loads {
		load.ExpectFailures()
	}
}

// stop ends all demands simultaneously, waits for the requests in flight, and returns all requests.
func (loads zoneLoads) stop() loadgen.Records {
	records := make([]loadgen.Records, len(loads))
	var stopping sync.WaitGroup
	for i, load := range loads {
		stopping.Go(func() { records[i] = load.Stop() })
	}
	stopping.Wait()
	return slices.Concat(records...)
}

// wantUnharmed fails the test unless there are requests, of which none has failed or lost its session.
func wantUnharmed(t *testing.T, list loadgen.Records, what string) {
	t.Helper()
	t.Logf("figure: %s: %d new sessions, %d requests across zones; %s", what, len(list.Started()), len(list.Where(crossesZones)), list)
	if len(list) == 0 || len(list.Failed())+len(list.Moved()) > 0 {
		t.Errorf("%s: want requests, without a failure or a moved session", what)
	}
}
