package listenertls

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testcert"
)

// renew replaces the fixture's only pair with one that is valid between two offsets from now, and reloads.
func (s *certFixture) renew(from, until time.Duration, names ...string) (config.Certificate, testcert.Certificate) {
	s.t.Helper()
	cert := testcert.NewBetween(time.Now().Add(from), time.Now().Add(until), names...)
	certFile, keyFile, err := cert.Write(s.dir, "site")
	if err != nil {
		s.t.Fatal(err)
	}
	s.Reload(false)
	return config.Certificate{CertFile: certFile, KeyFile: keyFile}, cert
}

// listen adds a traffic listener, and returns a function that checks its certificate for a name.
func (s *certFixture) listen(k config.Certificate) (wantServed func(name string, want testcert.Certificate)) {
	s.t.Helper()
	if _, err := s.addListener("traffic", tlsFiles{pairs: []config.Certificate{k}}, &tls.Config{}); err != nil {
		s.t.Fatal(err)
	}
	s.traffic = append(s.traffic, s.listeners["traffic"])
	return func(name string, want testcert.Certificate) {
		s.t.Helper()
		hello := &tls.ClientHelloInfo{ServerName: name, SupportedVersions: []uint16{tls.VersionTLS13}}
		got, err := s.listeners["traffic"].current.Load().GetCertificate(hello)
		if err != nil || !got.Leaf.Equal(want.TLS.Leaf) {
			s.t.Errorf("%s gets the certificate for %v from %s: %v", name, got.Leaf.DNSNames, got.Leaf.NotBefore, err)
		}
	}
}

func (s *certFixture) wantFailure(text string) {
	s.t.Helper()
	failures := s.ReloadFailures()
	if len(failures) != min(len(text), 1) || (text != "" && !strings.Contains(failures[0].Failure.Error(), text)) {
		s.t.Errorf("got the failures %+v, want %q", failures, text)
	}
}

func TestOnlyAValidCertificateReplacesAValidOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCertFixture(t)
		k, first := s.renew(-day, 30*day, "shop.example")
		wantServed := s.listen(k)

		s.renew(-90*day, -day, "shop.example")
		wantServed("shop.example", first)
		s.wantFailure("site.pem: the certificate expired at")

		_, future := s.renew(day, 90*day, "shop.example")
		s.Reload(true)
		wantServed("shop.example", first)
		s.wantFailure("is not valid until")
		if errors := strings.Count(s.log.String(), "certificate not reloaded"); errors != 2 {
			t.Errorf("%d errors in the log", errors)
		}

		time.Sleep(day + time.Second)
		s.Reload(true)
		wantServed("shop.example", future)
		s.wantFailure("")

		// There is nothing to keep once the current one has expired.
		time.Sleep(90 * day)
		_, next := s.renew(day, 90*day, "shop.example")
		wantServed("shop.example", next)
		s.wantGaps(siteState(t), "which is not valid until")
	})
}

func TestSectionKeepsItsValidCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCertFixture(t)
		k, _ := s.renew(-day, 30*day, "client")
		upstream := s.watchUpstream(k, "")
		s.renew(day, 90*day, "client")
		s.wantFailure("is not valid until")

		var cfg config.Config
		cfg.Upstream.TLS = config.UpstreamTLS{CertFile: k.CertFile, KeyFile: k.KeyFile}
		next, err := LoadUpstream(&cfg)
		if err != nil || s.CheckSuccessors(nil, next) == nil || len(upstream.received) > 0 {
			t.Errorf("the certificate is accepted, or %v", err)
		}

		time.Sleep(day + time.Second)
		s.wantRenewed("upstream.tls")
		if err := s.CheckSuccessors(next); err != nil {
			t.Error(err)
		}
	})
}

// siteState returns a state that declares one site for each list of hosts.
func siteState(t *testing.T, sites ...[]string) *fsm.State {
	return stateWith(t, func(s *fsm.Settings) {
		for _, hosts := range sites {
			s.Sites = append(s.Sites, fsm.Site{Hosts: hosts, Path: "/", Balancer: "shop"})
		}
	})
}

func (s *certFixture) wantGaps(state *fsm.State, texts ...string) {
	s.t.Helper()
	gaps := s.Gaps(state, time.Now())
	if !slices.EqualFunc(gaps, texts, func(g Gap, text string) bool { return strings.Contains(g.Detail, text) }) {
		s.t.Errorf("got the gaps %+v, want %q", gaps, texts)
	}
}

func TestDroppedNameKeepsItsCertificate(t *testing.T) {
	s := newCertFixture(t)
	state := siteState(t, []string{"shop.example", "www.shop.example"}, []string{"a.blog.example"})
	k, first := s.renew(-day, 30*day, "shop.example", "WWW.shop.example", "*.blog.example", "unused.example")
	wantServed := s.listen(k)
	s.wantGaps(state)

	s.renew(-day, 60*day, "shop.example")
	_, third := s.renew(-day, 90*day, "shop.example")
	wantServed("shop.example", third)
	wantServed("other.example", third)
	wantServed("www.shop.example", first)
	wantServed("a.blog.example", first)
	s.wantGaps(state, "only a replaced certificate for www.shop.example, a.blog.example, because the renewed "+k.CertFile)
	s.wantGaps(siteState(t, []string{"shop.example"}))
	if list := s.DescribeFiles(time.Now()); len(list) != 2 || len(list[1].Names) != 3 || list[1].File != k.CertFile+" (replaced)" {
		t.Errorf("the list is %+v", list)
	}
	if former := s.pairs[k].former; len(former) != 1 {
		t.Errorf("%d former certificates", len(former))
	}

	_, wildcard := s.renew(-day, 90*day, "shop.example", "*.shop.example", "a.blog.example")
	wantServed("www.shop.example", wildcard)
	wantServed("a.blog.example", wildcard)
	s.wantGaps(state)
}

func TestHostIsMissingOnlyIfItsSiteUsesHTTPS(t *testing.T) {
	s := newCertFixture(t)
	k, _ := s.renew(-day, 30*day, "shop.example")
	s.listen(k)
	s.wantGaps(siteState(t, []string{"shop.example", "www.shop.example"}), "no certificate for www.shop.example")
	s.wantGaps(siteState(t, []string{"shop.example", "localhost", "192.0.2.1"}, []string{"intranet.example"}))
	s.wantGaps(stateWith(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{{Hosts: []string{"shop.example", "www.shop.example"}, Path: "/", Balancer: "shop"}}
		s.ACME = fsm.ACMESettings{Hosts: []string{"www.shop.example"}, AcceptTerms: true}
	}))
}

func stateWith(t *testing.T, change func(*fsm.Settings)) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	change(&settings)
	state, _, _ := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}}})
	command := fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}
	state, results, err := fsm.Apply(state, fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{command}})
	if err != nil || results[0].Code != fsm.OK {
		t.Fatal(err, results)
	}
	return state
}
