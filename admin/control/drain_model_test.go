package control_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/apitest"
)

var modelSequences = flag.Uint64("sequences", 300, "the number of clusters for TestChangeAffectsOnlyTheApplicationsThatItNames")

var (
	modelPaths = []fsm.Path{"/", "/cart", "/cart/api", "/pay"}
	modelHosts = []string{"a.example", "www.a.example", "b.example", "c.example", "d.example", "localhost", "192.0.2.7"}
)

// randomCluster has declared sites, sites by alias, stock servers and static workers for all hosts.
func randomCluster(t *testing.T, r *rand.Rand) (a *testAPI, description []string) {
	f := apitest.NewEmptyCluster()
	f.MustApply(t, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	var sites []fsm.Site
	for i, aliases := range [][]string{{"a.example", "www.a.example"}, {"b.example"}, {"localhost", "c.example"}, {"localhost"}, {"*"}} {
		if r.IntN(3) == 0 {
			continue
		}
		balancer := "mycluster"
		if i < 2 && r.IntN(2) == 0 {
			balancer = fmt.Sprint("site", i)
			sites = append(sites, fsm.Site{Hosts: aliases, Path: "/", Balancer: balancer})
			aliases = []string{"localhost"}
		}
		paths := slices.DeleteFunc(slices.Clone(modelPaths), func(fsm.Path) bool { return r.IntN(2) == 0 })
		for k := range min(len(paths), 1+r.IntN(2)) {
			name := fsm.JVMRoute(fmt.Sprintf("w%d-%d", i, k))
			node := fsm.NodeConfig{Fixed: aliases[0] == "*", Balancer: balancer, Type: "http", Host: "10.0.0.1", Port: 8000 + 10*i + k}
			f.MustApply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromOperator, Route: name, Config: &node})
			f.MustApply(t, fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromOperator, Route: name, Aliases: aliases, Contexts: paths})
			f.MustApply(t, fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromOperator, Route: name, Load: 100})
			description = append(description, fmt.Sprint(name, " in ", balancer, " has ", aliases, paths))
		}
	}
	useAlias := []string{"auto", "auto", "auto", "false"}[r.IntN(4)]
	f.EditSettings(t, func(s *fsm.Settings) {
		s.Sites = sites
		s.ServeWithoutSite = true
		s.UseAlias = useAlias
	})
	return openAPI(t, f, nil), append(description, fmt.Sprint("the sites are ", sites, ", and use_alias is ", useAlias))
}

// randomRequest returns a request as the command line or a button of the console sends it.
func randomRequest(r *rand.Rand, s *fsm.State) (request string, q api.IntentRequest) {
	n := s.Nodes()[r.IntN(len(s.Nodes()))]
	v := n.VHosts[r.IntN(len(n.VHosts))]
	q.Context = string(v.Contexts[r.IntN(len(v.Contexts))].Path)
	if r.IntN(2) == 0 {
		q.Alias = cmp.Or(appid.MainHost(s, v.Aliases, n.Route, n.Config.Host), v.Aliases[0])
	} else {
		q.AllNames = r.IntN(4) == 0
	}
	target := "contexts"
	if r.IntN(4) == 0 {
		target = "workers/" + string(n.Route)
		q.AllNames = false
		if r.IntN(2) == 0 {
			q = api.IntentRequest{}
		}
	}
	return "POST /api/v1/" + target + "/" + []string{"drain", "hold", "hold", "release"}[r.IntN(4)], q
}

// resultsIn describes where the new sessions for each URL go.
func resultsIn(s *fsm.State) (results map[appid.ID]string, owners map[appid.ID][]string) {
	results, owners = map[appid.ID]string{}, map[appid.ID][]string{}
	table := proxy.TableOf(s)
	for _, host := range modelHosts {
		for _, path := range modelPaths {
			url, reach := appid.ID{Host: host, Path: path}, table.Reach(host, string(path))
			results[url] = reach.Why.String()
			for _, d := range reach.Contexts {
				results[url] += " " + d.Node.Route + string(d.Context.Path)
				owners[url] = append(owners[url], d.Context.ID().String())
			}
		}
	}
	return results, owners
}

// isNamed reports whether a preview names one of the applications. A selector has a host where an identity has none.
func isNamed(applications []string, preview api.Drain) bool {
	return slices.ContainsFunc(preview.Applications, func(name string) bool {
		return slices.Contains(applications, name) || slices.Contains(applications, strings.TrimPrefix(strings.TrimPrefix(name, "localhost"), "*"))
	})
}

func TestChangeAffectsOnlyTheApplicationsThatItNames(t *testing.T) {
	accepted := 0
	for seed := range *modelSequences {
		r := rand.New(rand.NewPCG(seed, 0))
		a, story := randomCluster(t, r)
		_, owners := resultsIn(a.Cluster.Current()) // before any drain or hold
		for range min(8, 8*len(a.Cluster.Current().Nodes())) {
			request, q := randomRequest(r, a.Cluster.Current())
			body, _ := json.Marshal(q)
			story = append(story, request+" "+string(body))
			before, _ := resultsIn(a.Cluster.Current())
			dryRun := a.Call(request+"?dry_run=true", string(body))
			done := a.Call(request, string(body))
			if done.Code != 200 {
				continue
			}
			accepted++
			preview, result := apitest.Decode[api.Drain](dryRun, 200), apitest.Decode[api.Drain](done, 200)
			apitest.WantEqual(t, "the applications of the result", result.Applications, preview.Applications)
			after, _ := resultsIn(a.Cluster.Current())
			for url, applications := range owners {
				isAtPath := q.Context == "" || strings.HasSuffix(applications[0], q.Context)
				if before[url] != after[url] && !(isAtPath && isNamed(applications, preview)) {
					t.Fatalf("seed %d: %s of %v goes from %q to %q, but the preview names %v:\n%s",
						seed, url, applications, before[url], after[url], preview.Applications, strings.Join(story, "\n"))
				}
				if q.Alias == "*" && strings.HasSuffix(request, "contexts/hold") && strings.Contains(after[url]+" ", "w4-0"+q.Context+" ") {
					t.Fatalf("seed %d: %s still goes to %q:\n%s", seed, url, after[url], strings.Join(story, "\n"))
				}
				staysOpen := strings.HasSuffix(request, "contexts/hold") && !strings.HasPrefix(after[url], route.OnHold.String())
				if staysOpen && !slices.ContainsFunc(applications, func(x string) bool { return !slices.Contains(preview.Applications, x) }) {
					t.Fatalf("seed %d: %s of %v is not held, but goes to %q:\n%s", seed, url, applications, after[url], strings.Join(story, "\n"))
				}
			}
		}
		a.Close()
	}
	if accepted < 4*int(*modelSequences) {
		t.Errorf("only %d changes were accepted", accepted)
	}
}
