package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/raftnode"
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
func TestDoctorReportsCertificateOnce(t *testing.T) {
	var x report
	x.checkExpiry(map[string]time.Time{"own.pem": time.Now().Add(50*time.Hour - time.Minute)}, x.fail)
	x.checkCluster(admin.Status{Cluster: admin.Cluster{ID: "c", Leader: "lb1"}, Replica: admin.Self{Name: "lb1"}, Problems: []admin.Problem{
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
