package listenertls

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/test/testcert"
)

type closeRecorder struct{ isClosed bool }

func (c *closeRecorder) Close() error {
	c.isClosed = true
	return nil
}

// openConn adds the connection of a client to a listener's set.
func openConn(t *testing.T, conns *clientca.Conns, ca, client testcert.Certificate) *closeRecorder {
	conn, leaf := new(closeRecorder), client.TLS.Leaf
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}, VerifiedChains: [][]*x509.Certificate{{leaf, ca.TLS.Leaf}}}
	if err := conns.Add(conn, &state); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestReplacedProcessFollowsTheClientCAsOfItsSuccessor(t *testing.T) {
	s, ca, soon := newCertFixture(t), testcert.New("ca"), time.Now().Add(time.Hour)
	alice, bob, carol := ca.Issue("alice"), ca.Issue("bob"), ca.Issue("carol")
	own, caFile, crlFile := s.writeCert("a", "a.example"), filepath.Join(s.dir, "ca.pem"), filepath.Join(s.dir, "crl.pem")
	s.replaceFile(caFile, string(ca.CertPEM()))
	cfg := s.trafficConfig(own, "client_auth=require", "client_ca_file="+caFile)
	conns := s.trafficListener(cfg, nil).Verified
	kept, first, second := openConn(t, conns, ca, alice), openConn(t, conns, ca, bob), openConn(t, conns, ca, carol)
	follow := func(sources map[string]clientca.Source, wantFirst, wantSecond bool) {
		t.Helper()
		s.FollowClientCAs(cfg, sources)
		s.FollowClientCAs(cfg, sources) // a changed file counts once it is stable
		if kept.isClosed || first.isClosed != wantFirst || second.isClosed != wantSecond {
			t.Fatalf("closed: %t, %t and %t, want false, %t and %t", kept.isClosed, first.isClosed, second.isClosed, wantFirst, wantSecond)
		}
	}

	s.replaceFile(crlFile, string(ca.CRL(soon, bob.Serial())))
	next := ClientCAs(s.trafficConfig(own, "client_auth=require", "client_ca_file="+caFile, "client_crl_file="+crlFile))
	follow(ClientCAs(cfg), false, false)
	follow(ClientCAs(s.trafficConfig(own)), false, false)
	follow(map[string]clientca.Source{"another address": {CAFile: caFile, CRLFile: crlFile}}, false, false)
	s.replaceFile(crlFile, "damaged")
	follow(next, false, false)

	s.replaceFile(crlFile, string(ca.CRL(soon, bob.Serial())))
	follow(next, true, false)
	s.wantLog(`connections=1 reason="the client certificate is revoked"`, 1)
	s.replaceFile(crlFile, string(ca.CRL(soon, bob.Serial(), carol.Serial())))
	follow(next, true, true)
}

func TestListenerWithoutClientCAsWatchesNoConnections(t *testing.T) {
	s := newCertFixture(t)
	cfg := s.trafficConfig(s.writeCert("a", "a.example"))
	if s.trafficListener(cfg, nil).Verified != nil || len(ClientCAs(cfg)) > 0 {
		t.Error("the listener verifies clients")
	}
}
