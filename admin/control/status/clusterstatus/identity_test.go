package clusterstatus

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

var tomcatSites = scenario{}.worker("w1", "blue", "localhost,a.example", "/").worker("w2", "blue", "localhost,b.example", "/").worker("w3", "blue", "localhost,c.example", "/")

func TestEveryUnavailableSiteIsNamed(t *testing.T) {
	in := inputOf(tomcatSites.down("w1").down("w2").state(t))
	s := Build(in)
	if got := fmt.Sprint(AffectedApplications(in.State, &s)); got != "map[no_usable_worker:[a.example/ b.example/]]" {
		t.Error(got)
	}
}

func TestHealthProblemsTellSitesWithACommonAliasApart(t *testing.T) {
	in := inputOf(tomcatSites.state(t))
	vhost := in.State.Node("w1").VHosts[0].ID
	in.Members[0].Report.Unhealthy = []raftnode.Unhealthy{
		{Route: "w1", VHost: vhost, Context: "/", Alias: "localhost", State: route.HealthUnhealthy, AllFailing: true},
		{Route: "w2", VHost: vhost, Context: "/", Alias: "localhost", State: route.HealthUnhealthy, AllFailing: true},
		{Route: "w3", VHost: vhost, Context: "/", Alias: "localhost", State: route.HealthOutlier},
	}
	s := Build(in)
	if got := fmt.Sprint(AffectedApplications(in.State, &s)[problem.AllChecksFailing]); got != "[a.example/ b.example/]" {
		t.Error(got)
	}
	if advice := s.Advice(s.Problems[len(s.Problems)-1]); !strings.Contains(advice, "`quorate hold w3 --context c.example/`") {
		t.Error(advice)
	}
}

func TestClientsAndClusterAreJudgedSeparately(t *testing.T) {
	expiresIn := func(d time.Duration) func(*Input) {
		return func(in *Input) { in.Members[1].Report.Certificates = map[string]time.Time{"a.pem": testTime.Add(d)} }
	}
	acmeExpired := func(others ...api.Certificate) func(*Input) {
		return func(in *Input) {
			in.Certificates = append(others, api.Certificate{Names: []string{"a.example"}, Source: api.CertificateFromACME, State: api.CertificateExpired})
		}
	}
	file := api.Certificate{Names: []string{"a.example"}, Source: api.CertificateFromFile, State: api.CertificateValid}
	diskFull := func(in *Input) { in.RaftProblems = []raftnode.Problem{{Code: problem.DiskFull, Replica: "lb2"}} }
	for name, c := range map[string]struct {
		scenario       scenario
		change         func(*Input)
		healthy, sound bool
		clients, line  string
	}{
		"no workers":      {scenario{}, nil, true, true, "no_workers", "No worker is serving clients."},
		"expiring":        {shop, expiresIn(time.Hour), true, true, "served", "Clients are being served."},
		"expired":         {shop, expiresIn(-time.Hour), false, true, "failing", "Degraded: the certificate a.pem of lb2 has expired. Some clients are not being served. The cluster is sound: "},
		"ACME":            {shop, acmeExpired(), false, true, "failing", "a.example has expired"},
		"ACME and a file": {shop, acmeExpired(file), true, true, "served", "Clients are being served."},
		"cluster":         {shop, diskFull, false, false, "served", "Clients are being served."},
		"both":            {shop.down("w1").down("w2"), diskFull, false, false, "failing", "a.example/shop. Some clients are not being served. The cluster is degraded: the disk of lb2 is full."},
	} {
		s := Build(problemCase{scenario: c.scenario, change: c.change}.input(t))
		line := statusline.Of(&s, testTime, false)
		if s.Cluster.Healthy != c.healthy || s.Cluster.Sound != c.sound || s.Clients != c.clients || !strings.Contains(line, c.line) {
			t.Errorf("%s: healthy %t, sound %t, clients %s: %s", name, s.Cluster.Healthy, s.Cluster.Sound, s.Clients, line)
		}
	}
}

func TestAffectedApplicationsIncludeThoseThatNoProblemNames(t *testing.T) {
	s := &api.Status{Workers: api.WorkerSums{
		Failing:   []api.FailingApplication{{Context: "/shop"}, {Context: "/api"}},
		Shortages: []api.Shortage{{Context: "/", Hosts: []string{"a.example"}}},
	}}
	wantEqual(t, "applications", AffectedApplications(fsm.New(), s), map[string][]appid.ID{
		problem.ApplicationFailing: {{Path: "/api"}, {Path: "/shop"}},
		problem.FewWorkers:         {{Host: "a.example", Path: "/"}},
	})
}

func TestSelectorIsAddedOnlyToAnApplicationThatLacksOne(t *testing.T) {
	problems := []api.Problem{{Host: "a.example"}, {Context: "/shop", Application: "b.example/shop"}, {Context: "/api"}}
	addSelectors(inputOf(shop.state(t)).Table, problems)
	for i, want := range []string{"", "b.example/shop", "/api"} {
		wantEqual(t, "selector", problems[i].Application, want)
	}
}
