//go:build check

package scale

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// The worker serves all names, so the rules of the sites protect it only together with the one for other hosts.
const (
	ruleOfSite       = "{hosts: [site%05d.example.org], path_prefix: /admin, allow_clients: [10.0.0.0/8]}"
	ruleOfOtherHosts = `{hosts: ["*"], path_prefix: /admin, allow_clients: [none]}`
)

func TestCheckScaleRules(t *testing.T) {
	kinds := []struct{ name, rule string }{
		{"own host", ruleOfSite},
		{"own path", "{path: /old/page%05[1]d, action: redirect, to: /new/page%05[1]d}"},
		{"own header", "{when: [{header: X-Tenant, equals: t%05d}], action: reject}"},
		{"all shadowed", "{path_prefix: /shop, response_headers: {set: {X-Rule: r%05d}}}"},
	}
	for _, r := range testenv.IfShort(kinds[:1], kinds) {
		t.Run(r.name, func(t *testing.T) { compareSharedLists(t, sharedList{"rules", r.rule}) })
	}
}

func TestCheckScaleStaticWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	compareSharedLists(t, sharedList{"workers", staticWorker})
}

// Each host has one worker and needs two, so all of them are reported.
func TestCheckScaleMinWorkers(t *testing.T) {
	const application = "{context: /, hosts: [site%05d.example.org], min_workers: 2}"
	compareSharedLists(t, sharedList{"workers", staticWorker}, sharedList{"applications", application})
}

const staticWorker = "{name: s%05[1]d, url: 'http://WORKER', hosts: [site%05[1]d.example.org], contexts: [/]}"

// A sharedList is a list in the shared section, whose items are generated from a format string. The
// word WORKER stands for the address of a web server.
type sharedList struct{ key, format string }

func compareSharedLists(t *testing.T, lists ...sharedList) {
	p := startScalePair(t, 1, noHealthChecks)
	ports := e2ekit.StartStubWorkers(t, 2)
	address := fmt.Sprint("127.0.0.1:", ports[0])
	full := func(c *scaleCluster) string { return filepath.Join(c.Dir, "full.yaml") }
	empty := func(c *scaleCluster) string { return filepath.Join(c.Dir, "empty.yaml") }
	p.each(func(c *scaleCluster) {
		// This worker has no client, whose INFO could list all static workers in only one of the clusters.
		mcmp := c.Replicas[0].MCMP
		e2ekit.MustSendMCMP(t, mcmp, "CONFIG", "/", e2ekit.ConfigBody("w1", ports[1]))
		e2ekit.MustSendMCMP(t, mcmp, "ENABLE-APP", "/", e2ekit.AppBody("w1", "/"))
		e2ekit.MustSendMCMP(t, mcmp, "STATUS", "/", e2ekit.StatusBody("w1", 100))
		var text, emptyText strings.Builder
		for _, list := range lists {
			fmt.Fprintf(&emptyText, "  %s: []\n", list.key)
			fmt.Fprintf(&text, "  %s:\n", list.key)
			for i := range c.size {
				fmt.Fprintf(&text, "    - "+strings.ReplaceAll(list.format, "WORKER", address)+"\n", i)
			}
			if list.format == ruleOfSite {
				text.WriteString("    - " + ruleOfOtherHosts + "\n")
			}
		}
		c.WriteFile(full(c), "shared:\n  limits: {workers: 0}\n"+text.String())
		c.WriteFile(empty(c), "shared:\n"+emptyText.String())
	})
	p.compare("quorate config check", func(c *scaleCluster) { c.command("config", "check", full(c)) })
	p.compare("quorate config apply", func(c *scaleCluster) { c.ask("config", "apply", full(c)) })
	p.compareIdle("")
	p.compare("quorate config apply, unchanged", func(c *scaleCluster) { c.ask("config", "apply", full(c)) })
	p.compareCommands("", "why http://localhost/x", "status")
	p.comparePages("/metrics", "/settings")
	if lists[len(lists)-1].key == "applications" {
		p.each(func(c *scaleCluster) {
			if got := strings.Count(c.ask("contexts", "-o", "json"), `"min_workers"`); got != c.size {
				t.Errorf("got %d shortages, want %d", got, c.size)
			}
		})
	}
	if lists[0].key == "workers" {
		p.compareCommands("", "contexts")
		p.comparePages("/", "/applications")
	}
	p.compareReplay()
	p.compareRestart()
	p.compare("quorate config apply, empty list", func(c *scaleCluster) { c.ask("config", "apply", empty(c)) })
}
