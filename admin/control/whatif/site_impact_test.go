package whatif

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/statetest"
)

// withWorkers returns a state with one worker for each "BALANCER ALIASES PATH..." between semicolons.
func withWorkers(t *testing.T, workers string) *fsm.State {
	s := statetest.Newest(t)
	for i, text := range strings.Split(workers, ";") {
		words := strings.Fields(text)
		route := fsm.JVMRoute(words[0] + "-1")
		var paths []fsm.Path
		for _, path := range words[2:] {
			paths = append(paths, fsm.Path(path))
		}
		s = statetest.MustApply(t, s,
			fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Balancer: words[0], Type: "http", Host: "127.0.0.1", Port: 8000 + i}},
			fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: strings.Split(words[1], ","), Contexts: paths},
			fsm.Command{Op: fsm.OpStatus, Route: route, Load: 1})
	}
	return s
}

// withSites declares one site for each "BALANCER HOSTS PATH" between semicolons.
func withSites(t *testing.T, s *fsm.State, sites string, rules []fsm.Rule) *fsm.State {
	settings := *s.Settings()
	settings.Sites, settings.Rules, settings.ServeWithoutSite = nil, rules, true
	for text := range strings.SplitSeq(sites, ";") {
		if words := strings.Fields(text); len(words) > 0 {
			settings.Sites = append(settings.Sites, fsm.Site{Balancer: words[0], Hosts: strings.Split(words[1], ","), Path: words[2]})
		}
	}
	return statetest.MustApply(t, s, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
}

func TestImpact(t *testing.T) {
	const shop, bothNames = "shop a.example /", "shop a.example,www.a.example /"
	const billing = "billing a.example /billing"
	toShop := []fsm.Rule{{Hosts: []string{"a.example"}, PathPrefix: "/", Action: "route", Balancer: "shop", Status: 404}}
	for name, c := range map[string]struct {
		workers, before, after string
		rulesBefore            []fsm.Rule
		lost, warning          string
	}{
		"adoption with aliases":         {workers: "shop localhost,a.example,shop-1 /; blog b.example /", after: shop},
		"adoption without aliases":      {workers: "shop localhost /", after: shop, warning: "requests for undeclared host names"},
		"adoption that replaces a rule": {workers: "blog localhost /; shop localhost /", rulesBefore: toShop, after: shop},
		"a new site":                    {workers: "blog b.example /", after: shop, warning: "no worker belongs to the balancer of a.example/ (shop)"},
		"a new site below another":      {workers: shop, before: shop, after: shop + ";" + billing, warning: "requests for a.example/billing"},
		"a new site within a wildcard":  {workers: "blog localhost /", before: "blog *.example /", after: "blog *.example /;" + shop, warning: "requests for a.example/"},
		"a new name":                    {workers: shop, before: shop, after: bothNames},
		"a new name beside a stray":     {workers: shop + "; stray localhost /", before: shop, after: bothNames, warning: "requests for www.a.example/"},
		"another first name":            {workers: shop, before: bothNames, after: "shop www.a.example,a.example /"},
		"a retired name":                {workers: bothNames, before: bothNames, after: shop, warning: "requests for www.a.example/"},
		"a harmless removal":            {workers: shop, before: shop, warning: "no longer declares a.example/ (shop)"},
		"a welcome page":                {workers: "billing localhost / /billing; home localhost /", after: billing, warning: "/ in the balancer billing"},
		"a welcome page with an alias":  {workers: "billing a.example / /billing; home a.example /", after: billing, warning: "/ in the balancer billing"},
		"a welcome page beside a site":  {workers: "billing localhost / /billing;" + shop, before: shop, after: shop + ";" + billing, warning: "/ in the balancer billing"},
		"reached as an unknown host": {workers: "shop localhost /; crm localhost /crm", after: shop,
			warning: "/crm in the balancer crm no longer receives the requests for a.example/crm"},

		"another balancer under the host": {workers: shop + "; crm a.example /crm", after: shop, lost: "a.example/crm"},
		"workers that have not moved":     {workers: "mycluster a.example /", after: shop, lost: "a.example/"},
		"the wrong balancer":              {workers: shop + "; blog localhost /", after: "blog a.example /", lost: "a.example/"},
		"the wrong balancer for a rule":   {workers: "shop localhost /; blog localhost /", rulesBefore: toShop, after: "blog a.example /", lost: "a.example/"},
		"a context outside the site":      {workers: "billing localhost /billing /reports", after: billing, lost: "/reports"},
		"the only root context":           {workers: "billing a.example / /billing", after: billing, lost: "a.example/"},
		"a forgotten name":                {workers: bothNames, after: shop, lost: "www.a.example/"},
		"a replaced name":                 {workers: shop, before: shop, after: "shop b.example /", lost: "a.example/"},
		"a replaced wildcard":             {workers: shop, before: "shop *.a.example /", after: shop, lost: "*.a.example/"},
		"a site over a context":           {workers: shop + " /billing", before: shop, after: shop + ";" + billing, lost: "a.example/billing"},
		"the last name of an impostor":    {workers: shop + "; blog a.example,www.a.example /; home localhost /", before: shop, after: bothNames + "; blog b.example /b", lost: "www.a.example/"},
		"the alias of a stray":            {workers: shop + "; stray www.a.example /", before: shop, after: bothNames, lost: "www.a.example/"},
		"a removal beside an impostor":    {workers: "shop localhost /; blog a.example /", before: shop, lost: "a.example/"},
	} {
		t.Run(name, func(t *testing.T) {
			before := withSites(t, withWorkers(t, c.workers), c.before, c.rulesBefore)
			impact := between(before, withSites(t, before, c.after, nil)).siteImpact()
			if got := strings.Join(appid.Strings(impact.lost), " "); got != c.lost {
				t.Errorf("lost %q, want %q", got, c.lost)
			}
			warnings, wantsNone := strings.Join(impact.warnings, "\n"), c.lost+c.warning == ""
			if !strings.Contains(warnings, c.warning) || wantsNone != (warnings == "") {
				t.Errorf("warnings %q, want %q", warnings, c.warning)
			}
		})
	}
}

func TestChangeOfOneSiteSamplesOnlyItsHosts(t *testing.T) {
	var others string
	for i := range 100 {
		others += fmt.Sprintf(";shop %d.example /", i)
	}
	before := withSites(t, withWorkers(t, "shop localhost / /a"), "shop a.example /"+others, nil)
	after := withSites(t, before, "shop a.example,b.example /"+others, nil)
	if samples, _ := samplesOf(before, after, settledHosts(before, after)); len(samples) != 4 {
		t.Errorf("the samples are %v", samples)
	}
	if n := tableWithout(after, settledHosts(before, after)).State().Node("shop-1").ContextCount(); n != 2 {
		t.Errorf("the preview compiles %d contexts", n)
	}
	change := between(before, after)
	if impact := change.siteImpact(); len(impact.lost)+len(impact.warnings) > 0 {
		t.Errorf("%+v", impact)
	}
	if n := testing.AllocsPerRun(1, func() { change.siteImpact() }); n > 0 {
		t.Errorf("the same question again needs %.0f allocations", n)
	}
}

func TestSettledHostsDoNotChangeTheImpact(t *testing.T) {
	var sites []string
	for _, balancer := range []string{"shop", "blog"} {
		for _, hosts := range []string{"a.example", "b.example", "c.example,d.example", "*.example", "x.a.example", "*.a.example"} {
			sites = append(sites, balancer+" "+hosts+" /", balancer+" "+hosts+" /news")
		}
	}
	isTaken := func(list []string, site string) bool {
		_, address, _ := strings.Cut(site, " ")
		return slices.ContainsFunc(list, func(other string) bool { return strings.HasSuffix(other, " "+address) })
	}
	random := rand.New(rand.NewPCG(1, 2))
	add := func(list []string) []string {
		if site := sites[random.IntN(len(sites))]; !isTaken(list, site) {
			return append(slices.Clone(list), site)
		}
		return list
	}
	workers := []string{"shop localhost / /news; blog localhost /news", "shop a.example /; blog localhost / /a; stray b.example,x.a.example / /news"}
	for i := range 400 {
		was := add(add(add(add(nil))))
		is := add(was[random.IntN(2):])
		before := withSites(t, withWorkers(t, workers[i%2]), strings.Join(was, ";"), nil)
		after := withSites(t, before, strings.Join(is, ";"), nil)
		if got, want := compareSites(before, after), compareAllHosts(before, after); !reflect.DeepEqual(got, want) {
			t.Fatalf("from %q to %q: got %+v, want %+v", was, is, got, want)
		}
	}
}
