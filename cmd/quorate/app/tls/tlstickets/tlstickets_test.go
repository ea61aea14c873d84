package tlstickets

import (
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

// newClient returns a function that performs a handshake with a keyring and reports whether the
// previous session was resumed.
func newClient(t *testing.T) func(r *Keyring, scope string) bool {
	cert := testcert.New("shop").TLS
	client := &tls.Config{ServerName: "shop", InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	return func(r *Keyring, scope string) bool {
		server := &tls.Config{Certificates: []tls.Certificate{cert}}
		r.Configure(server, scope)
		a, b := net.Pipe()
		defer a.Close()
		go tls.Server(b, server).Write([]byte{0})
		conn := tls.Client(a, client)
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		return conn.ConnectionState().DidResume
	}
}

func TestTicketNeedsSharedKeyAndSameScope(t *testing.T) {
	a, b, resumes := NewKeyring(), NewKeyring(), newClient(t)
	if resumes(a, "x") || resumes(b, "x") || a.Digest() == b.Digest() {
		t.Fatal("independent keyrings share a key")
	}
	a.Import(b.Export())
	b.Import(a.Export())
	if !resumes(a, "x") || !resumes(b, "x") || a.Digest() != b.Digest() {
		t.Error("the keys are not shared after an exchange")
	}
	if resumes(b, "y") {
		t.Error("a ticket resumed in another scope")
	}
}

func TestKeysRotateAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, active, idle := NewKeyring(), NewKeyring(), newClient(t), newClient(t)
		idle(a, "")
		used := map[uint64]bool{}
		for step := range 13 * 120 {
			b.Import(a.Export())
			a.Import(b.Export())
			time.Sleep(30 * time.Second)
			a.Rotate()
			b.Rotate()
			if used[a.current.id] = true; b.keys[a.current.id] == nil {
				t.Fatal("a key is in use before it was shared")
			}
			if step%120 == 0 && active([]*Keyring{a, b}[step/120%2], "") != (step > 0) {
				t.Fatalf("the session was not resumed in hour %d", step/120)
			}
		}
		if len(used) < 13 || len(a.keys) > 26 || idle(a, "") {
			t.Errorf("%d keys were used and %d remain, or the first key has not expired", len(used), len(a.keys))
		}
	})
}

func TestKeyringIsBounded(t *testing.T) {
	r := NewKeyring()
	for range maxKeys + 10 {
		r.Import(NewKeyring().Export())
	}
	if len(r.keys) != maxKeys || r.keys[r.current.id] == nil {
		t.Errorf("%d keys, want %d including the current one", len(r.keys), maxKeys)
	}
}

func FuzzImportAndUnwrap(f *testing.F) {
	f.Add(NewKeyring().Export())
	f.Fuzz(func(t *testing.T, data []byte) {
		r, c := NewKeyring(), &tls.Config{}
		r.Configure(c, "")
		r.Import(data)
		if session, err := c.UnwrapSession(data, tls.ConnectionState{}); session != nil || err != nil {
			t.Errorf("session %v, error %v", session, err)
		}
	})
}

func TestKeysAreUselessWithoutCurrentClusterSecret(t *testing.T) {
	a, b, resumes := NewKeyring(), NewKeyring(), newClient(t)
	a.Import(b.Export())
	b.Import(a.Export())
	resumes(b, "")
	if a.Bind([32]byte{1}); resumes(a, "") || resumes(b, "") {
		t.Error("a ticket resumed with another cluster secret")
	}
	if b.Bind([32]byte{1}); resumes(a, "") || !resumes(b, "") {
		t.Error("after the rotation, only new tickets must resume")
	}
}
