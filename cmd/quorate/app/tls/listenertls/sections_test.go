package listenertls

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
)

// A component records the contents that Reload passes to it.
type component struct {
	received []Contents
	refusal  error
}

func (c *component) use(contents Contents) error {
	if c.refusal != nil {
		return c.refusal
	}
	c.received = append(c.received, contents)
	return nil
}

func (s *certFixture) watchUpstream(k config.Certificate, caFile string) *component {
	s.t.Helper()
	var cfg config.Config
	cfg.Upstream.TLS = config.UpstreamTLS{CertFile: k.CertFile, KeyFile: k.KeyFile, KeyPairOptions: k.KeyPairOptions, CAFile: caFile}
	return s.watch(LoadUpstream(&cfg))
}

func (s *certFixture) watchCluster(k config.Certificate, caFile string) *component {
	s.t.Helper()
	var cfg config.Config
	cfg.Cluster.TLS = config.ClusterTLS{CertFile: k.CertFile, KeyFile: k.KeyFile, CAFile: caFile}
	return s.watch(LoadCluster(&cfg))
}

func (s *certFixture) watch(section *Section, err error) *component {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	c := &component{}
	s.Watch(section, c.use)
	return c
}

// wantRenewed calls Reload, and checks which sections it renews without any failure.
func (s *certFixture) wantRenewed(want ...string) {
	s.t.Helper()
	got := s.Reload(false)
	if !slices.Equal(got, want) || len(s.ReloadFailures()) > 0 {
		s.t.Fatalf("renewed %v, want %v; failures: %+v", got, want, s.ReloadFailures())
	}
}

func TestSectionPassesOnOnlyNewContents(t *testing.T) {
	s := newCertFixture(t)
	first := testcert.New("first")
	k := s.save("client", first)
	caFile := s.writeCert("ca", "old CA").CertFile
	upstream := s.watchUpstream(k, caFile)
	cluster := s.watchCluster(s.writeCert("cluster", "lb1"), "")
	s.wantRenewed()
	s.save("client", first)
	s.wantRenewed()

	second := testcert.New("second")
	s.save("client", second)
	if got := s.Reload(true); len(got) > 0 {
		t.Errorf("renewed %v, whose files may still be changing", got)
	}
	s.wantRenewed("upstream.tls")
	if got := s.CurrentChains()[k.CertFile].Leaf; !got.Equal(second.TLS.Leaf) {
		t.Errorf("the expiry is that of %s", got.Subject)
	}
	ca := testcert.New("new CA")
	s.save("ca", ca)
	s.wantRenewed("upstream.tls")

	if len(upstream.received) != 2 || len(cluster.received) != 0 {
		t.Fatalf("%d renewals of upstream.tls, and %d of cluster.tls", len(upstream.received), len(cluster.received))
	}
	last := upstream.received[1]
	if !last.Certificate.Leaf.Equal(second.TLS.Leaf) || !last.CAs.Equal(ca.Pool()) {
		t.Errorf("received the certificate of %s, or the old CA", last.Certificate.Leaf.Subject)
	}
	if got := strings.Count(s.log.String(), `msg="certificate reloaded" file=`+k.CertFile+" section=upstream.tls not_after="); got != 2 {
		t.Errorf("%d lines in the log:\n%s", got, s.log)
	}
}

func TestSectionFollowsItsChainFile(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("client", "client")
	k.ChainFile = s.writeCert("chain", "old issuer").CertFile
	s.watchUpstream(k, "")
	s.writeCert("chain", "new issuer")
	s.wantRenewed("upstream.tls")
}

func TestSectionCanHaveOnlyCAs(t *testing.T) {
	s := newCertFixture(t)
	upstream := s.watchUpstream(config.Certificate{}, s.writeCert("ca", "old CA").CertFile)
	s.writeCert("ca", "new CA")
	s.wantRenewed("upstream.tls")
	if upstream.received[0].Certificate != nil || len(s.CurrentChains()) > 0 {
		t.Errorf("received %+v, and the chains are %v", upstream.received, s.CurrentChains())
	}

	s.watchUpstream(config.Certificate{}, "")
	s.writeCert("ca", "unused CA")
	s.wantRenewed()
}

func TestUnusableFileKeepsTheWholeSection(t *testing.T) {
	ca := testcert.New("new CA")
	next := ca.Issue("next")
	bundle := string(ca.CertPEM()) + string(testcert.New("other CA").CertPEM())
	for name, c := range map[string]struct{ file, text, want string }{
		"key has not arrived": {"lb1-key.pem", string(testcert.New("old").KeyPEM()), "does not match the private key"},
		"empty certificate":   {"lb1.pem", "", "lb1.pem: contains no PEM certificate"},
		"empty CA file":       {"ca.pem", "", "ca.pem: contains no PEM certificate"},
		"CA file cut short":   {"ca.pem", bundle[:len(bundle)-100], "ca.pem: contains a damaged PEM block"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newCertFixture(t)
			old := testcert.New("old")
			k := s.save("lb1", old)
			cluster := s.watchCluster(k, s.writeCert("ca", "old CA").CertFile)
			writeAll := func() {
				s.save("lb1", next)
				s.save("ca", ca)
			}
			writeAll()
			s.replaceFile(filepath.Join(s.dir, c.file), c.text)
			for range 2 {
				renewed := s.Reload(false)
				failures := s.ReloadFailures()
				if len(renewed) > 0 || len(failures) != 1 || !strings.Contains(failures[0].Failure.Error(), c.want) {
					t.Fatalf("renewed %v; failures: %+v", renewed, failures)
				}
			}
			if len(cluster.received) > 0 || !s.CurrentChains()[k.CertFile].Leaf.Equal(old.TLS.Leaf) {
				t.Error("the old contents are no longer in use")
			}
			if got := strings.Count(s.log.String(), "certificate not reloaded"); got != 1 {
				t.Errorf("%d errors in the log:\n%s", got, s.log)
			}
			writeAll()
			s.wantRenewed("cluster.tls")
		})
	}
}

// A replica starts with such a bundle, so the damage must not stand in the way of a renewal.
func TestOldDamageInCAFileDoesNotBlockRenewal(t *testing.T) {
	s := newCertFixture(t)
	caFile := filepath.Join(s.dir, "ca.pem")
	s.replaceFile(caFile, string(testcert.New("CA").CertPEM())+"-----BEGIN CERTIFICATE-----\n")
	s.watchUpstream(s.writeCert("client", "old"), caFile)
	s.writeCert("client", "new")
	s.wantRenewed("upstream.tls")
}

func TestContentsThatTheComponentRefusesAreNotInUse(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("client", "old")
	upstream := s.watchUpstream(k, "")
	upstream.refusal = errors.New("refused")
	next := testcert.New("new")
	s.save("client", next)
	s.Reload(false)
	if failures := s.ReloadFailures(); len(failures) != 1 || failures[0].Failure != upstream.refusal {
		t.Errorf("failures: %+v", failures)
	}
	upstream.refusal = nil
	s.save("client", next)
	s.wantRenewed("upstream.tls")
}

func TestRestoredFilesEndTheFailure(t *testing.T) {
	s := newCertFixture(t)
	cert := testcert.New("client")
	k := s.save("client", cert)
	s.watchUpstream(k, "")
	if err := os.Remove(k.KeyFile); err != nil {
		t.Fatal(err)
	}
	s.Reload(false)
	if failures := s.ReloadFailures(); len(failures) != 1 {
		t.Errorf("failures: %+v", failures)
	}
	s.save("client", cert)
	s.wantRenewed()
}
