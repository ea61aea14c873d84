package listenertls

import (
	"crypto/tls"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/testcert"
)

const day = 24 * time.Hour

func TestCertificateIsDescribedAsItAges(t *testing.T) {
	s := newCertFixture(t)
	cert := testcert.NewBetween(time.Now(), time.Now().AddDate(0, 0, 90), "a.example", "192.0.2.1")
	k, end := s.save("a", cert), cert.TLS.Leaf.NotAfter
	s.watchCluster(k, "")
	for _, c := range []struct {
		left          time.Duration
		state, phrase string
	}{
		{14 * day, "valid", "expires in 14d"},
		{72 * time.Hour, "expiring", "expires in 3d"},
		{-2 * time.Hour, "expired", "expired 2h ago"},
	} {
		now := end.Add(-c.left)
		if got := s.DescribeFiles(now); len(got) != 1 || got[0].State != c.state || !slices.Equal(got[0].Names, []string{"a.example", "192.0.2.1"}) {
			t.Errorf("%s: %+v", c.state, got)
		}
		if got := s.ExpiringSoon(now); got[k.CertFile].Equal(end) != (c.state != "valid") {
			t.Errorf("%s: %v expire soon", c.state, got)
		}
		if got := textfmt.Expiry(end, now); got != c.phrase {
			t.Errorf("got %q, want %q", got, c.phrase)
		}
	}
}

func TestWarningFollowsTheLifetime(t *testing.T) {
	for lifetime, warning := range map[time.Duration]time.Duration{
		160 * time.Hour: 40 * time.Hour,
		47 * day:        282 * time.Hour,
		200 * day:       14 * day,
	} {
		s := newCertFixture(t)
		start := time.Now().Truncate(time.Second)
		end := start.Add(lifetime)
		k := s.save("a", testcert.NewBetween(start, end, "a.example"))
		s.serve(tlsFiles{pairs: []config.Certificate{k}}, &tls.Config{})
		if got := s.gauges("quorate_certificate_lifetime_seconds")[k.CertFile]; got != lifetime.Seconds() {
			t.Errorf("%s: the metric is %v", lifetime, got)
		}
		for _, left := range []time.Duration{lifetime, lifetime / 3, warning} {
			now := end.Add(-left)
			state := s.DescribeFiles(now)[0].State
			if state != "valid" || len(s.ExpiringSoon(now)) > 0 || len(s.ExpiringSince(now)) > 0 {
				t.Errorf("%s of %s left: %s, and %v expire soon", left, lifetime, state, s.ExpiringSoon(now))
			}
		}
		since := end.Add(-warning)
		now := since.Add(time.Second)
		state := s.DescribeFiles(now)[0].State
		if state != "expiring" || !s.ExpiringSoon(now)[k.CertFile].Equal(end) || !s.ExpiringSince(now)[k.CertFile].Equal(since) {
			t.Errorf("%s of %s left: %s since %v", warning, lifetime, state, s.ExpiringSince(now))
		}
	}
}

func TestUpstreamCertificateReplacesOnlyItsPredecessor(t *testing.T) {
	s := newCertFixture(t)
	cluster := s.writeCert("cluster", "lb1")
	s.watchCluster(cluster, "")
	s.watchUpstream(s.writeCert("old", "old"), "")
	next := s.save("new", testcert.New("new"))
	s.watchUpstream(next, "")
	s.CurrentChains()[next.CertFile].Leaf.DNSNames = nil // like many client certificates, it has only a subject
	got := map[string]string{}
	for _, c := range s.DescribeFiles(time.Now()) {
		got[c.File] = strings.Join(c.Names, " ")
	}
	if want := map[string]string{cluster.CertFile: "lb1", next.CertFile: "CN=new"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestInspectReportsEveryListener(t *testing.T) {
	s, cert := newCertFixture(t), testcert.New("a.example")
	k := s.save("a", cert)
	cfg := s.trafficConfig(k)
	cfg.MCMP.Listeners[0].TLS = &config.TLS{CertFile: filepath.Join(s.dir, "missing.pem"), KeyFile: k.KeyFile}
	chains, crls, failures := Inspect(cfg)
	if len(chains) != 1 || !chains[k.CertFile].NotAfter.Equal(cert.TLS.Leaf.NotAfter) || len(crls) > 0 {
		t.Errorf("the chains are %v, and the CRLs %v", chains, crls)
	}
	if len(failures) != 1 || failures["mcmp.listeners[0].tls"] == nil {
		t.Errorf("the failures are %v", failures)
	}
}

func TestInspectIncludesClusterAndUpstream(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("cluster", "lb1")
	var cfg config.Config
	cfg.Cluster.TLS.CertFile = k.CertFile
	cfg.Cluster.TLS.KeyFile = k.KeyFile
	cfg.Upstream.TLS.CAFile = filepath.Join(s.dir, "missing.pem")
	chains, _, failures := Inspect(&cfg)
	if len(chains) != 1 || chains[k.CertFile].Leaf == nil {
		t.Errorf("the chains are %v", chains)
	}
	if len(failures) != 1 || failures["upstream.tls"] == nil {
		t.Errorf("the failures are %v", failures)
	}
}
