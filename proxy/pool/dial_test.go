package pool

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/test/testenv"
)

func TestRefusedConnectionIsDialError(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	w.listener.Close()
	p := newPool(t, Config{Address: w.address()})
	_, err := p.Open(Criteria{}, nil, nil)
	if d := isDialError(t, err); d.Handshake || !oserr.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v", err)
	}
	if _, want := net.Dial("tcp", w.address()); want == nil || err.Error() != want.Error() {
		t.Errorf("got %q, want %q", err, want)
	}
	wantStats(t, p, Stats{})
}

func TestBadAddress(t *testing.T) {
	for _, address := range []string{"", "worker", "worker:http", "worker:70000", "::1:80"} {
		p := newPool(t, Config{Address: address})
		_, err := p.Open(Criteria{}, nil, nil)
		var bad *net.AddrError
		if isDialError(t, err); !errors.As(err, &bad) {
			t.Errorf("%q: %v", address, err)
		}
	}
}

// An error of this host, such as running out of file descriptors, is passed on, so that the caller
// can avoid blaming the worker for it.
func TestNoDescriptorLeft(t *testing.T) {
	w := newWorker(t, "127.0.0.1:0", nil)
	p := newPool(t, Config{Address: w.address()})
	restore := testenv.LimitOpenFiles(t, 3)
	_, err := p.Open(Criteria{}, nil, nil)
	restore()
	if isDialError(t, err); !oserr.Is(err, syscall.EMFILE) {
		t.Fatalf("got %v", err)
	}
	wantStats(t, p, Stats{})
	echoByte(t, open(t, p), "1")
}

// shortConnectTimeout is for tests that wait for the timeout, but also need a TCP handshake to complete
// within it on a busy host.
const shortConnectTimeout = 2 * time.Second

// The worker accepts the connection but never responds to the TLS handshake.
func TestHandshakeTakesTooLong(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	p := newPool(t, Config{Address: l.Addr().String(), TLS: &tls.Config{ServerName: "worker"}, ConnectTimeout: shortConnectTimeout})
	_, err = p.Open(Criteria{}, nil, nil)
	if d := isDialError(t, err); !d.Handshake || !isTimeout(err) {
		t.Errorf("got %v", err)
	}
	wantStats(t, p, Stats{})
}

func TestCertificateNotTrusted(t *testing.T) {
	server, client := certificate("worker.example")
	w := newWorker(t, "127.0.0.1:0", server)
	client.ServerName = "other.example"
	p := newPool(t, Config{Address: w.address(), TLS: client})
	_, err := p.Open(Criteria{}, nil, nil)
	var name x509.HostnameError
	if d := isDialError(t, err); !d.Handshake || !errors.As(err, &name) {
		t.Errorf("got %v", err)
	}
	wantStats(t, p, Stats{})
	testenv.Eventually(t, "connection closed", func() bool { return w.open() == 0 })
}

func TestVerifyConnectionIsTheCallers(t *testing.T) {
	server, client := certificate("worker.example")
	w := newWorker(t, "127.0.0.1:0", server)
	refused := errors.New("not this one")
	client.VerifyConnection = func(tls.ConnectionState) error { return refused }
	p := newPool(t, Config{Address: w.address(), TLS: client})
	if _, err := p.Open(Criteria{}, nil, nil); !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
}

func TestDialsWorkerOverTLS(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) {
			server, client := certificate("worker.example")
			client.MaxVersion = version
			w := newWorker(t, "127.0.0.1:0", server)
			p := newPool(t, Config{Address: w.address(), TLS: client, MaxIdle: -1})
			c := open(t, p)
			if c.TLS().ConnectionState().DidResume {
				t.Error("the first connection resumes a session")
			}
			if c.Before == 0 {
				t.Error("the handshake is not in Before")
			}
			echoByte(t, c, "1")
			p.Put(c, -1)
			if p.Get(Criteria{}) != c {
				t.Fatal("not kept")
			}
			echoByte(t, c, "2")
			other := open(t, p)
			if !other.TLS().ConnectionState().DidResume {
				t.Error("the second connection does not resume the session")
			}
			echoByte(t, other, "3")
			p.Drop(c, false)
			p.Drop(other, true)
			testenv.Eventually(t, "connections closed", func() bool { return w.open() == 0 })
			if client.ClientSessionCache != nil {
				t.Error("the caller's configuration was changed")
			}
		})
	}
}

// The session tickets that a TLS 1.3 worker sends after the handshake do not make an unused idle
// connection stale.
func TestTicketsAreNotUnexpectedBytes(t *testing.T) {
	server, client := certificate("worker.example")
	server.ClientAuth = tls.RequestClientCert // makes the worker send its session tickets only after the handshake
	w := newWorker(t, "127.0.0.1:0", server)
	p := newPool(t, Config{Address: w.address(), TLS: client, MaxIdle: -1})
	c := open(t, p)
	p.Put(c, -1)
	if err := c.Wait(); err != nil { // until the tickets have arrived
		t.Fatal(err)
	}
	p.Sweep(time.Now())
	if p.Get(Criteria{}) != c {
		t.Fatal("closed for its tickets")
	}
	echoByte(t, c, "1")
}

func TestDialErrorUnwraps(t *testing.T) {
	err := &DialError{Address: "worker:8443", Handshake: true, Err: context.DeadlineExceeded}
	if want := "TLS handshake with worker:8443: context deadline exceeded"; err.Error() != want || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %q", err)
	}
}
