package deploymatrix

import (
	"fmt"
	"time"
)

type method string

const (
	rolling   method = "roll"
	canary    method = "canary"
	blueGreen method = "blue-green"
)

// A version describes how a release behaves. The zero value is a good one that is ready immediately.
type version struct {
	name  string
	isBad bool

	neverStarts  bool
	status       int           // of a faulty response
	faulty       float64       // the share of faulty responses
	hangs        bool          // on every page, but not on its health page
	slowFor      time.Duration // it is ten times slower for this long after its start
	warmUp       time.Duration // it responds with 503, also on its health page, for this long after its start
	lifetime     time.Duration // after which it crashes
	restarts     bool          // after a crash
	firstRequest time.Duration // its first request takes this long, and others wait for it
	breaksOther  bool          // the workers' second application responds with 500

	// These shares of the requests are the same for all versions of the application. Beside static files, pages
	// are five times slower.
	static, redirects float64

	// These are events during the release of a good version.
	hasUnrelatedCrash bool
	hasScanner        bool
	outage            float64 // the share of its pages that the previous version has begun to fail
}

const forever = 1000 * time.Hour

var goodVersion = version{name: "ready-at-once"}

var versions = []version{
	{name: "never-starts", isBad: true, neverStarts: true},
	{name: "always-500", isBad: true, status: 500, faulty: 1},
	{name: "10%-errors", isBad: true, status: 500, faulty: 0.1},
	{name: "always-404", isBad: true, status: 404, faulty: 1},
	{name: "hangs", isBad: true, hangs: true},
	{name: "ten-times-slower", isBad: true, slowFor: forever},
	{name: "crash-loop", isBad: true, lifetime: 20 * time.Second, restarts: true},
	{name: "dies-after-a-minute", isBad: true, lifetime: time.Minute},
	{name: "incomplete-responses", isBad: true, status: cutOff, faulty: 1},
	{name: "redirect-loop", isBad: true, status: 302, faulty: 1},
	{name: "breaks-second-application", isBad: true, breaksOther: true},

	goodVersion,
	{name: "warms-up", warmUp: time.Minute},
	{name: "slow-at-first", slowFor: 30 * time.Second},
	{name: "unrelated-crash", hasUnrelatedCrash: true},
	{name: "scanner", hasScanner: true},
	{name: "fixes-total-outage", outage: 1, static: 0.25},
	{name: "fixes-partial-outage", outage: 0.5, static: 0.4},
	{name: "slow-first-request", firstRequest: 15 * time.Second},
	{name: "static-files-and-pages", static: 0.5},
	{name: "mostly-redirects", redirects: 0.7},
}

type sessionKind string

const (
	routeCookie    sessionKind = "route-cookie"
	affinityCookie sessionKind = "affinity-cookie"
	noSession      sessionKind = "no-session"
)

// conditions are the circumstances of all three releases.
type conditions struct {
	rate        float64 // requests per second
	hasLimits   bool
	sessions    sessionKind
	oneAddress  bool // without sessions, this is a gateway, which keeps no cookies
	losesLeader bool
}

func allConditions() (list []conditions) {
	for _, rate := range []float64{1, 100} {
		for _, sessions := range []sessionKind{routeCookie, affinityCookie, noSession} {
			for flags := range 8 {
				list = append(list, conditions{rate, flags&1 != 0, sessions, flags&2 != 0, flags&4 != 0})
			}
		}
	}
	return list
}

// A scenario is three releases in a row. A bad version is the second; a good one is all three.
type scenario struct {
	method  method
	version version
	conditions
}

func (s scenario) releases() [3]version {
	if s.version.isBad {
		return [3]version{goodVersion, s.version, goodVersion}
	}
	return [3]version{s.version, s.version, s.version}
}

func (s scenario) String() string {
	word := func(yes bool, a, b string) string { return map[bool]string{true: a, false: b}[yes] }
	return fmt.Sprintf("%s/%s/%g-per-second/%s/%s/%s/%s", s.method, s.version.name, s.rate, word(s.hasLimits, "limits", "no-limits"), s.sessions,
		word(s.oneAddress, "one-address", "many-clients"), word(s.losesLeader, "leader-loss", "stable-leader"))
}
