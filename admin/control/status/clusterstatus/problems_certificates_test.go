package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

func withACMEHost(s *fsm.Settings) {
	s.ACME = fsm.ACMESettings{Hosts: []string{"a.example"}, AcceptTerms: true}
}

func TestListenerIsEmptyIfItHasOnlyACMEWithoutHosts(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Config.Traffic.Listeners = []config.TrafficListener{
		{Address: ":80"},
		{Address: ":443", TLS: &config.TrafficTLS{ACME: true}},
		{Address: ":444", TLS: &config.TrafficTLS{}},
		{Address: ":445", TLS: &config.TrafficTLS{ACME: true, CertFile: "a.pem"}},
		{Address: ":446", TLS: &config.TrafficTLS{ACME: true, Certificates: []config.Certificate{{}}}},
	}
	wantEqual(t, "without hosts", emptyListenerProblems(analyze(in)), []api.Problem{{Code: problem.ACMENoCertificate, Replica: "lb1", Key: ":443",
		Detail: "has no certificate for :443: set shared.acme.hosts with quorate config apply"}})
	in.State = shop.settings(withACMEHost).state(t)
	wantEqual(t, "with hosts in the state", emptyListenerProblems(analyze(in)), nil)
	in.State = fsm.New()
	wantEqual(t, "before the cluster is formed", emptyListenerProblems(analyze(in)), nil)
	in.State, in.LatestConfig.Shared.ACME.Hosts = shop.state(t), []string{"a.example"}
	wantEqual(t, "with hosts in the file", emptyListenerProblems(analyze(in)), nil)
}

func TestFailedOrdersAreListedByUrgency(t *testing.T) {
	earlier, later := testTime.Add(-time.Minute), testTime.Add(2*time.Minute)
	in := inputOf(shop.state(t))
	in.Certificates = []api.Certificate{
		{Names: []string{"valid.example"}, Source: "acme", State: "valid"},
		{Names: []string{"due.example"}, Source: "acme", State: "failing", NotAfter: &later, RetryAt: &earlier},
		{Names: []string{"new.example"}, Source: "acme", State: "failing", FailingSince: &earlier, Error: "refused", RetryAt: &later},
		{Names: []string{"old.example"}, Source: "acme", State: "expired", NotAfter: &earlier},
		{Names: []string{"old.example"}, Source: "file", State: "expired"},
		{Names: []string{"a.spare.example"}, Source: "acme", State: "expired", NotAfter: &earlier},
		{Names: []string{"*.spare.example"}, Source: "file", State: "valid"},
	}
	wantEqual(t, "problems", orderProblems(analyze(in)), []api.Problem{
		{Code: problem.ACMENoCertificate, Alias: "old.example", Since: earlier, Detail: "the certificate of old.example expired 1m ago",
			Cause: problem.CauseExpired, Summary: "the certificate of old.example has expired"},
		{Code: problem.ACMENoCertificate, Alias: "new.example", Since: earlier, Detail: "new.example has no certificate: refused; next attempt in 2m"},
		{Code: problem.ACMENoCertificate, Alias: "a.spare.example", Since: earlier, Detail: "the certificate of a.spare.example expired 1m ago"},
		{Code: problem.ACMERenewalFailing, Alias: "due.example", Since: later, Detail: "the certificate of due.example expires in 2m"},
	})
}

func TestAccountIsNoProblemUnlessRegisteredAndFailing(t *testing.T) {
	for name, account := range map[string]fsm.ACMERecord{"working": {AccountURL: "https://ca.example/1"}, "unregistered": {Failures: 1}} {
		state := shop.settings(withACMEHost).then(account.WriteCommand("")).state(t)
		wantEqual(t, name, accountProblems(reportsOf(state, testTime)), nil)
	}
}

func TestReplicaThatServesCertificatesNeedsTheirSecret(t *testing.T) {
	account, issued := fsm.ACMERecord{Key: "other:key"}, fsm.ACMERecord{Host: "a.example", Key: "new:key", Chain: "chain"}
	state := shop.settings(withACMEHost).then(account.WriteCommand("")).then(issued.WriteCommand("")).state(t)
	serving := func(secret string, isReachable bool) raftnode.Member {
		m := raftnode.Member{Name: "lb1", Reachable: isReachable}
		m.Report.ACME.Challenges, m.Report.ACME.SecretIDs = []string{acmerecord.TLSALPN01}, []string{secret}
		return m
	}
	problemsWith := func(m raftnode.Member) []api.Problem {
		return servingProblems(reportsOf(state, testTime, m, raftnode.Member{Name: "lb2", Reachable: true}))
	}
	wantEqual(t, "with the secret", problemsWith(serving("new", true)), nil)
	wantEqual(t, "unreachable", problemsWith(serving("old", false)), nil)
	wantEqual(t, "without a report", problemsWith(raftnode.Member{}), nil)
	wantEqual(t, "without the secret", problemsWith(serving("old", true)), []api.Problem{{Code: problem.ACMENoCertificate,
		Replica: "lb1", Alias: "a.example", Detail: "lacks the secret that encrypts the private key of a.example"}})
}

func TestExpiredFilesOfAnUnreachableReplicaDoNotFailClients(t *testing.T) {
	end := testTime.Add(-time.Minute)
	files := map[string]time.Time{"a.pem": end}
	since := map[string]time.Time{"a.pem": end.AddDate(0, 0, -14)}
	a := reportsOf(nil, testTime, raftnode.Member{Name: "lb2", Report: raftnode.Report{Certificates: files, ExpiringSince: since, CRLs: files}})
	wantEqual(t, "problems", a.detect([]detector{expiryProblems, crlProblems}), []api.Problem{
		{Code: problem.CertificateExpires, Replica: "lb2", Detail: "certificate a.pem expired 1m ago", Since: end.AddDate(0, 0, -14)},
		{Code: problem.CRLExpires, Replica: "lb2", Detail: "CRL a.pem expired 1m ago", Since: end},
	})
}

func TestExpiryProblemStartsWhenItsReplicaSays(t *testing.T) {
	end := testTime.Add(10 * time.Hour)
	since := end.Add(-40 * time.Hour)
	report := raftnode.Report{Certificates: map[string]time.Time{"a.pem": end}, ExpiringSince: map[string]time.Time{"a.pem": since}}
	a := reportsOf(nil, testTime, raftnode.Member{Name: "lb2", Reachable: true, Report: report})
	wantEqual(t, "problems", expiryProblems(a), []api.Problem{
		{Code: problem.CertificateExpires, Replica: "lb2", Detail: "certificate a.pem expires in 10h", Since: since},
	})
}
