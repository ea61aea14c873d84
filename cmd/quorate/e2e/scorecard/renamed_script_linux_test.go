//go:build check

package scorecard

import (
	"time"

	"github.com/quorate/quorate/test/loadgen"
)

// pageLoadsPerSecond lets many visitors arrive while two versions run.
const pageLoadsPerSecond = 4

func withScripts(s *shop) {
	s.hasOnlyVisitors = true
	s.loadsScripts = true
	for _, w := range s.workers {
		w.options = []string{"-Dscript=app.1.js"}
	}
}

// withScriptsOnSixWorkers has more workers than one search for a file can reach.
func withScriptsOnSixWorkers(s *shop) {
	s.workers = tomcats("w1", "w2", "w3", "w4", "w5", "w6")
	withScripts(s)
}

// loadPageAndScript is the visit of a browser to a page that starts no session.
func (s *shop) loadPageAndScript(client *loadgen.Client) {
	page := client.Send(loadgen.Request{Host: shopSite, Path: s.context + "/script-name"})
	if page.IsServed() {
		client.Send(loadgen.Request{Host: shopSite, Path: s.context + "/" + page.Body})
	}
}

// restartWithRenamedScript deploys as an operator's own script does, without telling any load balancer.
func (s *shop) restartWithRenamedScript() {
	for _, w := range s.workers {
		s.stopTomcat(w)
		w.options = []string{"-Dscript=app.2.js"}
		s.restartTomcats(w)
		time.Sleep(checkInterval)
	}
}
