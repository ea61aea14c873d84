package doctor

import (
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/tls/listenertls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
	"github.com/quorate/quorate/test/testenv"
)

func TestDoctorAdvisesRouteCookie(t *testing.T) {
	var x report
	x.checkCookieConflicts(map[fsm.JVMRoute]string{"kc-1": "SID"})
	if len(x.findings) != 1 || x.findings[0].Result != "warn" || !strings.Contains(x.findings[0].Detail, "write route_cookie: SID in") {
		t.Errorf("findings: %+v", x.findings)
	}
}

// Each expiring certificate yields exactly one finding, whether it belongs to this replica or to a
// peer.
func TestDoctorFailsForACertificateThatIsNotValidYet(t *testing.T) {
	var x report
	tomorrow := time.Now().Add(24 * time.Hour)
	x.checkExpiry(map[string]certfile.Summary{"own.pem": {Leaf: &x509.Certificate{NotBefore: tomorrow}, NotAfter: tomorrow.AddDate(1, 0, 0)}}, x.warn)
	if len(x.findings) != 1 || x.findings[0].Result != "fail" || !strings.Contains(x.findings[0].Detail, "is not valid until") {
		t.Errorf("got %+v", x.findings)
	}
}

func TestDoctorReportsCertificateOnce(t *testing.T) {
	var x report
	x.checkExpiry(map[string]certfile.Summary{"own.pem": {Leaf: new(x509.Certificate), NotAfter: time.Now().Add(50*time.Hour - time.Minute)}}, x.fail)
	x.checkCluster(api.Status{Cluster: api.Cluster{ID: "c", Leader: "lb1"}, Replica: api.Self{Name: "lb1"}, Problems: []api.Problem{
		{Code: problem.CertificateExpires, Replica: "lb1", Detail: "certificate own.pem expires in 2d"},
		{Code: problem.CertificateExpires, Replica: "lb2", Detail: "certificate other.pem expires in 3d"},
	}})
	var got []string
	for _, f := range x.findings {
		got = append(got, f.Result+" "+f.What+": "+f.Detail)
	}
	if all := strings.Join(got, "\n"); len(got) != 2 || !strings.HasPrefix(got[0], "fail certificate own.pem: expires in 2d1h. Renew the certificate") ||
		!strings.HasPrefix(got[1], "fail certificate expires: lb2 certificate other.pem") {
		t.Error(all)
	}
}

// A seed is not reported if its replica has become reachable since the last join attempt.
func TestRecoveredSeedIsNotReported(t *testing.T) {
	seeds := []gossip.SilentSeed{{Addr: "10.0.0.2:7301"}, {Addr: "10.0.0.3:7301"}}
	members := []raftnode.Member{
		{Reachable: true, Report: raftnode.Report{Addresses: raftnode.Addresses{Gossip: "10.0.0.2:7301"}}},
		{Report: raftnode.Report{Addresses: raftnode.Addresses{Gossip: "10.0.0.3:7301"}}},
	}
	if got := unresponsiveSeeds(seeds, members); len(got) != 1 || got[0].Addr != "10.0.0.3:7301" {
		t.Errorf("%+v", got)
	}
}

// standaloneReplica returns a healthy replica without workers.
func standaloneReplica(t *testing.T) *Replica {
	cfg := loopbackConfig(t)
	return &Replica{
		Config: cfg, LatestConfig: cfg, State: fsm.New(), Table: sharedsettings.PreviewTable(cfg),
		Status:       api.Status{Cluster: api.Cluster{ID: "c", Leader: "lb1", Voters: 1}},
		Members:      []raftnode.Member{{Name: "lb1"}},
		Certificates: listenertls.New(slog.New(slog.DiscardHandler)),
	}
}

func TestExamineReplicaRunsAllChecksInOrder(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	mute := httptest.NewUnstartedServer(nil)
	mute.Config.ConnState = func(c net.Conn, _ http.ConnState) { c.Close() }
	mute.Start()
	defer mute.Close()
	traffic, seed := server.Listener.Addr().String(), mute.Listener.Addr().String()
	g, stop := startGossip(t, nil, seed)
	testenv.Eventually(t, "the seed has failed", func() bool { return len(g.SilentSeeds()) > 0 })
	stop() // so that a ping fails at once

	r, end := standaloneReplica(t), time.Now().Add(12*time.Hour)
	r.Gossip = g
	r.Config.Admin.TLS = writeTLSFiles(t, end)
	files := r.Config.Admin.TLS
	_, err := r.Certificates.Listener(r.Config, "admin.tls", config.TLS{
		CertFile: files.CertFile, KeyFile: files.KeyFile, ClientCAFile: files.ClientCAFile, ClientVerification: files.ClientVerification,
	})
	must(t, err)
	r.Config.Tracing.Endpoint = server.URL
	r.Config.MCMP.Advertise.Enabled = true
	r.Config.MCMP.Advertise.SecurityKeyFile = filepath.Join(t.TempDir(), "absent")
	settings := fsm.DefaultSettings()
	settings.MaxWorkers = 1
	r.State = statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	r.Workers.Workers = []api.Worker{{Route: "w1", Type: "ajp", Host: "app", Port: 8009, Status: "slow", Why: "responds slowly", Reachable: map[string]bool{"lb1": true}}}
	r.Members = []raftnode.Member{
		{Name: "lb1", Self: true, Report: raftnode.Report{Zone: "dc9"}},
		{Name: "lb2", Address: "lb2:7300", Reachable: true},
		{Name: "lb3", Address: "lb3:7300", Error: "timeout", Report: raftnode.Report{Addresses: raftnode.Addresses{Gossip: seed}}},
	}
	r.Status.Replica.Addresses.Traffic = []string{traffic, "portless"}
	r.Status.FloatingIPs = []api.FloatingIP{
		{Address: "192.0.2.1"},
		{Address: "192.0.2.2", Holder: "lb1", State: api.FloatingIPConflict},
		{Address: "192.0.2.3", Holder: "lb1"},
		{Address: "192.0.2.4", Holder: "lb1", Replicas: []api.FloatingIPReplica{{Name: "lb2", Eligible: true}}},
	}
	r.Status.Certificates = []api.Certificate{
		{Names: []string{"a.example"}, Source: "acme", State: "valid", NotAfter: &end},
		{Names: []string{"b.example"}, Source: "acme", State: "renewing", NotAfter: &end},
		{Names: []string{"c.example"}, Source: "acme", State: "failing", NotAfter: &end},
		{Names: []string{"d.example"}, Source: "acme", State: "renewing"},
		{Names: []string{"e.example"}, Source: "file", State: "valid", NotAfter: &end},
	}
	wantFindings(t, ExamineReplica(t.Context(), r),
		"data directory: writable",
		"open files: ",
		"ok configuration: valid",
		"fail certificate "+r.Config.Admin.TLS.CertFile+": expires in ",
		"ok CRL "+r.Config.Admin.TLS.ClientCRLFile+": expires in ",
		"ok traffic "+traffic+": accepts connections",
		"fail traffic portless: address portless: missing port",
		"ok cluster: 1 voter, "+textfmt.MayFail(0)+", leader lb1",
		"warn zone dc9: is named by lb1",
		"warn floating IP 192.0.2.3: held by lb1; no other replica can take over",
		"ok floating IP 192.0.2.4: held by lb1; 1 replica can take over",
		"ok certificate a.example: expires in ",
		"ok certificate b.example: expires in ",
		"ok tcp lb2:7300: lb2 responds",
		"fail tcp lb3:7300: lb3 does not respond: timeout. ",
		"fail gossip "+seed+": lb3 accepts connections but does not respond",
		"warn cluster.join "+seed+": no replica responds at this address",
		"warn worker w1: ajp://app:8009: responds slowly",
		"ok workers: 1 of 1 reachable",
		"warn workers: shared.limits.workers (1) has been reached",
		"ok tracing: "+server.URL+" accepts OTLP/HTTP",
		"fail advertising: mcmp.advertise.security_key_file",
	)

	var unformed report
	unformed.checkJoin(false, g, nil)
	wantFindings(t, unformed.findings)
}

func TestUnformedClusterFails(t *testing.T) {
	for want, forming := range map[string]*api.Forming{
		"not formed":                        nil,
		"not formed; starting":              {Found: 1, Expected: 1, Why: "starting"},
		"not formed, 2 of 3 replicas found": {Found: 2, Expected: 3},
	} {
		var x report
		x.checkCluster(api.Status{Cluster: api.Cluster{Forming: forming}})
		wantFindings(t, x.findings, "fail cluster: "+want)
	}
}

func TestProblemsWithTheirOwnCheckAreNotRepeated(t *testing.T) {
	var x report
	x.checkCluster(api.Status{Cluster: api.Cluster{ID: "c"}, Replica: api.Self{Name: "lb1"}, Problems: []api.Problem{
		{Code: problem.CRLExpires, Replica: "lb1"},
		{Code: problem.ReplicaUnreachable, Replica: "lb2"},
		{Code: problem.FewVoters, Replica: "lb1", Detail: "is the only voter"},
	}})
	wantFindings(t, x.findings, "warn few voters: lb1 is the only voter. ")
}

func TestWorkerThatOnlyOtherReplicasReachFails(t *testing.T) {
	var x report
	x.checkWorkers([]api.Worker{{Route: "w1", Type: "ajp", Host: "app", Port: 8009, Why: "timeout", Reachable: map[string]bool{"lb2": true}}}, "lb1")
	wantFindings(t, x.findings, "fail worker w1: ajp://app:8009: timeout")
}

func TestWorkersWithinTheLimitNeedNoWarning(t *testing.T) {
	var x report
	x.checkWorkerLimit(5, 0)
	x.checkWorkerLimit(5, 6)
	wantFindings(t, x.findings)
}

func TestDoctorWarnsOfSessionsWithoutARoute(t *testing.T) {
	var x report
	x.checkSessions(map[fsm.Path]string{"/shop": "SID"})
	wantFindings(t, x.findings, "warn sessions /shop: the cookie SID contains no route")
}

func TestDoctorWarnsOfACollectorThatRefuses(t *testing.T) {
	collector := httptest.NewServer(http.NotFoundHandler())
	defer collector.Close()
	cfg := loopbackConfig(t)
	cfg.Tracing.Endpoint = collector.URL
	var x report
	x.checkTracing(t.Context(), cfg)
	wantFindings(t, x.findings, "warn tracing: cannot export to "+collector.URL)
}

// The name would also select the replacement of a lost replica.
func TestDoctorAdvisesTheIDOfAReplicaThatSharesItsName(t *testing.T) {
	const id = "3f7d19aa5c0e4b6d8f1a2b3c4d5e6f70"
	lost := api.Replica{Name: "lb2", ID: id}
	for other, want := range map[string]string{"lb2": textfmt.ShortID(id), "lb3": "lb2"} {
		status := api.Status{
			Cluster:  api.Cluster{ID: "c", Leader: "lb1"},
			Replicas: []api.Replica{{Name: other, ID: "9b8a7c6d5e4f", Reachable: true}, lost},
		}
		var x report
		x.checkReplicas(t.Context(), []raftnode.Member{{Name: "lb2"}}, new(gossip.Gossip), &status)
		if len(x.findings) != 1 || !strings.Contains(x.findings[0].Detail, "quorate replicas remove "+want) {
			t.Errorf("beside %s: got %+v, want the removal of %s", other, x.findings, want)
		}
	}
}
