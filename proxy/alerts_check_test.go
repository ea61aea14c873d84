//go:build check

package proxy_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// A flow is a series of similar requests.
type flow struct {
	line, headers   string  // a * in the request line stands for the request's number
	rate            float64 // per second
	isOneClient     bool
	patience, pause time.Duration // see proxy.Call
	usual           proxy.Reply   // 200 by default

	fault          *proxy.Reply // replaces the usual reply during the fault
	oneIn          int          // limits the fault to one in this many requests
	onlyOn         string       // limits the fault to one worker
	isAlwaysFaulty bool
}

// A pattern is the traffic of a site, with a fault that begins at faultAt and ends by repairAt.
type pattern struct {
	flows         []flow
	lasts, every  time.Duration  // the length and the period of the fault; by default, it is steady
	stops         []fsm.JVMRoute // the workers that stop the application during the fault
	message       fsm.Op         // what they send instead of STOP-APP
	hasOneAddress bool

	hasCheck, failsCheck bool   // the application has a health check, which can fail during the fault
	checkPath            string // of the health check and the monitor; /health by default
	rule                 string
	acceptsRuleAt        time.Duration // when the operator applies the rule that the status shows

	want []claim
}

func (p *pattern) monitoredPath() string { return cmp.Or(p.checkPath, "/health") }

// background returns the flows that are part of every pattern: a monitor, assets and a scanner. No fault of
// the pages affects them.
func (p *pattern) background() []flow {
	return []flow{
		{line: "GET " + p.monitoredPath(), rate: 0.2, isOneClient: true},
		{line: "GET /theme/*.css", rate: 1},
		{line: "GET /wp-admin/*.php", rate: 1, isOneClient: true, usual: proxy.Reply{Status: 404}},
	}
}

const (
	navigation = "Upgrade-Insecure-Requests: 1\r\n"

	critical       = `ALERTS{alertstate="firing", severity="critical"}`
	criticalOfShop = `ALERTS{alertstate="firing", severity="critical", host="shop.example", context="/"}`
	failuresOfShop = `ALERTS{alertstate="firing", alertname!="QuorateSlow", host="shop.example"}`
)

func ever(expression string) string { return "max_over_time((" + expression + ")[32m:15s])" }

var (
	// agreement holds for every pattern: the status and the console contradict no alert.
	agreement = []claim{
		{ever(critical + " and on () status_says_served"), endAt, false},
		{ever(failuresOfShop + " and on () status_says_healthy"), endAt, false},
		{ever(failuresOfShop + " and on () console_says_healthy"), endAt, false},
		{"status_says_healthy and on () console_says_healthy", 0, true},
	}

	pagingEnds      = claim{critical, endAt, false}
	pagesByOneAlert = claim{"count(count by (alertname) (" + ever(critical) + ")) > 1", endAt, false}

	pagesOnce        = []claim{{ever(criticalOfShop), repairAt, true}, pagesByOneAlert, pagingEnds}
	pagesUntilRepair = []claim{{criticalOfShop, repairAt, true}, pagingEnds}
	neverPages       = []claim{{ever(critical), endAt, false}}
	onlyWarns        = append([]claim{{`ALERTS{alertstate="firing", alertname="QuorateApplicationAffected"}`, repairAt, true}}, neverPages...)
	staysSilent      = []claim{{ever(`ALERTS{alertstate="firing"}`), endAt, false}}

	broken, hanging = &proxy.Reply{Status: 500}, &proxy.Reply{After: time.Hour}
	allWorkers      = []fsm.JVMRoute{"w1", "w2", "w3"}
)

// pages returns the requests of browsers, whose users leave after 30 seconds.
func pages(rate float64, fault *proxy.Reply) flow {
	return flow{line: "GET /page-*", headers: navigation, rate: rate, patience: 30 * time.Second, fault: fault}
}

func hungAPI(rate float64) flow {
	return flow{line: "POST /orders", rate: rate, patience: 5 * time.Second, fault: hanging}
}

var longPolls = flow{line: "GET /poll/*", rate: 3, patience: 25 * time.Second, usual: *hanging}

func totalFailures() map[string]pattern {
	all := map[string]pattern{}
	for _, rate := range []float64{0.1, 1, 100} {
		for name, p := range map[string]pattern{
			"steady errors":           {flows: []flow{pages(rate, broken)}},
			"errors for 180 s of 260": {flows: []flow{pages(rate, broken)}, lasts: 180 * time.Second, every: 260 * time.Second},
			"stopped for 40 s of 70":  {flows: []flow{pages(rate, nil)}, stops: allWorkers, lasts: 40 * time.Second, every: 70 * time.Second},
		} {
			for _, p.hasOneAddress = range []bool{false, true} {
				p.want = pagesUntilRepair
				all[fmt.Sprintf("%s, rate %v, one address %t", name, rate, p.hasOneAddress)] = p
			}
		}
		all[fmt.Sprint("pages hang, rate ", rate)] = pattern{flows: []flow{pages(rate, hanging)}, want: pagesUntilRepair}
		all[fmt.Sprint("API callers give up, rate ", rate)] = pattern{flows: []flow{hungAPI(rate)}, hasCheck: true, want: pagesUntilRepair}
	}
	return all
}

func otherOutages() map[string]pattern {
	users := pages(1, nil)
	return map[string]pattern{
		"five pages a minute, and each fails": {flows: []flow{pages(5.0/60, broken)}, want: pagesUntilRepair},
		"errors for one minute of five":       {flows: []flow{pages(1, broken)}, lasts: time.Minute, every: 5 * time.Minute, want: pagesUntilRepair},
		"40% of the pages fail":               {flows: []flow{pages(0.6, nil), pages(0.4, broken)}, want: pagesUntilRepair},
		"the application sends 503":           {flows: []flow{pages(1, &proxy.Reply{Status: 503})}, want: pagesUntilRepair},
		"one worker fails":                    {flows: []flow{{line: "GET /a", rate: 1, fault: broken, onlyOn: "w1"}}, want: pagesUntilRepair},
		"callers give up on one worker":       {flows: []flow{{line: "GET /a", rate: 5, patience: 5 * time.Second, fault: hanging, onlyOn: "w1"}}, want: pagesUntilRepair},
		"patient callers time out":            {flows: []flow{{line: "GET /a", rate: 1, fault: hanging}}, want: pagesUntilRepair},
		"all workers are left draining":       {flows: []flow{users}, stops: allWorkers, message: fsm.OpDisable, want: pagesOnce},
		"all workers stop for ten minutes":    {flows: []flow{users}, stops: allWorkers, lasts: 10 * time.Minute, want: pagesOnce},
		"undeployed while in demand":          {flows: []flow{users}, stops: allWorkers, message: fsm.OpRemove, want: pagesUntilRepair},
		"all checks fail":                     {flows: []flow{users}, hasCheck: true, failsCheck: true, want: pagesUntilRepair},
		"all threads are busy for 130 s":      {flows: []flow{pages(1, hanging)}, hasCheck: true, failsCheck: true, lasts: 130 * time.Second, want: pagesOnce},

		"busy API hangs beside an undeclared monitor":  {flows: []flow{hungAPI(4)}, want: pagesUntilRepair},
		"quiet API hangs beside an undeclared monitor": {flows: []flow{hungAPI(1)}, want: onlyWarns},
		"quiet API hangs beside an exempt monitor":     {flows: []flow{hungAPI(1)}, rule: "{path: /health, judge: false}", want: pagesUntilRepair},
	}
}

// quietOutages has sites with so little traffic that the monitor's requests outnumber those of the users.
func quietOutages() map[string]pattern {
	onePageAMinute := []flow{pages(1.0/60, broken)}
	oneBrokenWorker := []flow{{line: "GET /page-*", headers: navigation, rate: 6.0 / 60, fault: broken, onlyOn: "w1"}}
	return map[string]pattern{
		"one page a minute, and each fails":                    {flows: onePageAMinute, hasCheck: true, want: pagesUntilRepair},
		"one page a minute fails beside an undeclared monitor": {flows: onePageAMinute, want: onlyWarns},
		"one worker fails at six pages a minute":               {flows: oneBrokenWorker, hasCheck: true, want: pagesOnce},
		"three calls a minute hang":                            {flows: []flow{hungAPI(3.0 / 60)}, hasCheck: true, want: onlyWarns},
		"one call a minute hangs":                              {flows: []flow{hungAPI(1.0 / 60)}, hasCheck: true, want: onlyWarns},
		"API hangs at the path of its health check":            {flows: []flow{hungAPI(1)}, hasCheck: true, checkPath: "/orders?wsdl", want: pagesUntilRepair},
	}
}

func harmlessTraffic() map[string]pattern {
	users := pages(1, nil)
	beside := func(f flow, want []claim) pattern { return pattern{flows: []flow{users, f}, want: want} }
	okAfter := func(wait time.Duration) proxy.Reply { return proxy.Reply{Status: 200, After: wait} }
	oneWorkerHangs := flow{line: "GET /a", headers: navigation, rate: 1, fault: hanging, onlyOn: "w1"}
	return map[string]pattern{
		"tidy traffic":                      {flows: []flow{users}, want: staysSilent},
		"single errors at low volume":       {flows: []flow{{line: "GET /a", rate: 0.05, fault: broken, oneIn: 15}}, want: staysSilent},
		"8 errors in 61 requests":           {flows: []flow{pages(53.0/900, nil), pages(8.0/900, broken)}, want: neverPages},
		"2% of POSTs lose their connection": {flows: []flow{{line: "POST /a", rate: 1, fault: new(proxy.Reply), oneIn: 50}}, want: staysSilent},
		"a JVM pauses twice for 30 s":       {flows: []flow{oneWorkerHangs}, lasts: 30 * time.Second, every: 8 * time.Minute, want: neverPages},
		"one worker hangs for 100 s":        {flows: []flow{oneWorkerHangs}, lasts: 100 * time.Second, want: neverPages},
		"one worker restarts":               {flows: []flow{users}, stops: allWorkers[:1], lasts: 45 * time.Second, every: 2 * time.Minute, want: staysSilent},
		"all workers restart for 45 s":      {flows: []flow{users}, stops: allWorkers, lasts: 45 * time.Second, want: staysSilent},
		"one outage of three minutes":       {flows: []flow{pages(1, broken)}, lasts: 3 * time.Minute, want: neverPages},
		"one tab polls at night":            {flows: []flow{{line: "GET /poll", rate: 0.04, patience: 25 * time.Second, usual: *hanging}}, hasCheck: true, want: onlyWarns},
		"one broken link among 16 pages":    {flows: []flow{pages(15.0/60, nil), pages(1.0/60, broken)}, hasCheck: true, want: onlyWarns},
		"three errors in a thousand":        {flows: []flow{pages(52.0/60, nil), pages(3.0/60, broken), {line: "GET /*.png", rate: 14}}, hasCheck: true, want: neverPages},
		"a rule rejects a crawler's page":   {flows: []flow{users, {line: "GET /old", rate: 1, usual: *broken}}, rule: "{path: /old, action: reject}", want: staysSilent},

		"one client cancels":         beside(flow{line: "GET /a", rate: 1, isOneClient: true, patience: 2 * time.Second, usual: *hanging}, onlyWarns),
		"type-ahead":                 beside(flow{line: "GET /suggest", rate: 3, patience: 300 * time.Millisecond, usual: okAfter(time.Second)}, staysSilent),
		"abandoned polls":            beside(longPolls, onlyWarns),
		"staggered 50 s polls":       beside(flow{line: "GET /poll", rate: 0.4, usual: okAfter(50 * time.Second)}, staysSilent),
		"45 s reports":               beside(flow{line: "GET /report", headers: navigation, rate: 0.4, usual: okAfter(45 * time.Second)}, staysSilent),
		"event streams":              beside(flow{line: "GET /events", rate: 1, patience: 30 * time.Second, usual: proxy.Reply{Status: 200, IsStream: true}}, staysSilent),
		"uploads that drop":          beside(flow{line: "POST /photo", headers: "Content-Length: 9000000\r\n", rate: 1, patience: 20 * time.Second, usual: *hanging}, staysSilent),
		"a user reloads a slow page": beside(flow{line: "GET /report", headers: navigation, rate: 0.5, isOneClient: true, patience: 2 * time.Second, usual: *hanging}, onlyWarns),
		"PROPFIND gets 501":          beside(flow{line: "PROPFIND /", rate: 1, isOneClient: true, usual: proxy.Reply{Status: 501}}, staysSilent),
		"viewers pause a video":      beside(flow{line: "GET /video", rate: 0.5, pause: 25 * time.Second}, staysSilent),
	}
}

// expectedFailures has traffic that raises an alarm until the operator applies the rule that the status shows.
func expectedFailures() map[string]pattern {
	all := map[string]pattern{}
	for name, flows := range map[string][]flow{
		"only long polls":            {longPolls},
		"SOAP faults":                {{line: "POST /soap", rate: 4, fault: broken, oneIn: 10, isAlwaysFaulty: true}},
		"a crawler on a broken page": {pages(1, nil), {line: "GET /calendar?day=*", rate: 0.33, isOneClient: true, usual: *broken}},
		"a crawler on many pages":    {pages(1, nil), {line: "GET /*", rate: 0.33, isOneClient: true, usual: *broken}},
	} {
		all[name] = pattern{flows: flows, acceptsRuleAt: repairAt,
			want: append([]claim{{"ALERTS", endAt, false}, {"status_says_served", endAt, true}}, pagesUntilRepair...)}
		const early = 90 * time.Second
		all[name+", and other pages fail"] = pattern{flows: append([]flow{pages(0.1, broken)}, flows...), acceptsRuleAt: early, want: pagesUntilRepair}
		all[name+", and a restart loop"] = pattern{flows: flows, acceptsRuleAt: early,
			stops: allWorkers, lasts: 40 * time.Second, every: 70 * time.Second, want: pagesUntilRepair}
	}
	return all
}

// Each pattern runs through a proxy and the status in virtual time. promtool then evaluates the shipped
// alerts on the counters and gauges that were exported.
func TestCheckAlertsOnTrafficPatterns(t *testing.T) {
	for _, table := range []map[string]pattern{totalFailures(), otherOutages(), quietOutages(), harmlessTraffic(), expectedFailures()} {
		for name, p := range table {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				var series map[string][]string
				synctest.Test(t, func(t *testing.T) {
					s := startSite(t, p)
					s.run()
					series = s.series
				})
				checkClaims(t, series, slices.Concat(agreement, p.want))
			})
		}
	}
}

// Errors that occur at random for an hour page only if their share is that of an outage.
func TestCheckAlertsOnRandomErrors(t *testing.T) {
	for _, rate := range []int{1, 10, 1000} {
		for share, wantsPage := range map[float64]bool{0.001: false, 0.01: false, 0.2: true} {
			t.Run(fmt.Sprintf("%v%% at rate %d", 100*share, rate), func(t *testing.T) {
				t.Parallel()
				paged := claim{"max_over_time(" + critical + "[1h])", time.Hour, wantsPage}
				checkClaims(t, hourOfRandomErrors(rate, share), []claim{paged})
			})
		}
	}
}

// hourOfRandomErrors returns the counters of an application with rate requests per second, each of which
// fails with the probability share.
func hourOfRandomErrors(rate int, share float64) map[string][]string {
	const counter = `quorate_application_judged_requests_total{job="quorate",host="shop.example",context="/",class="primary",result=%q}`
	random := rand.New(rand.NewPCG(1, 2))
	totals := map[string]int{"ok": 0, "failed": 0}
	series := map[string][]string{}
	for now := time.Duration(0); now <= time.Hour; now += scrapeInterval {
		for result, total := range totals {
			name := fmt.Sprintf(counter, result)
			series[name] = append(series[name], strconv.Itoa(total))
		}
		for range rate * int(scrapeInterval.Seconds()) {
			if random.Float64() < share {
				totals["failed"]++
			} else {
				totals["ok"]++
			}
		}
	}
	return series
}
