package transport

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/test/testcert"
)

// During a secret rotation, the two replicas can be at different steps. Once a secret is dropped,
// connections that used it are closed and new ones are refused.
func TestDroppedSecret(t *testing.T) {
	fresh := NewSecret()
	use := func(l *testPort, secrets ...Secret) {
		t.Helper()
		creds, err := NewCredentials(l.id, secrets)
		if err != nil {
			t.Fatal(err)
		}
		l.Trust(creds)
	}
	a := startPort(t, "a", nil)
	b := startPort(t, "b", nil)
	conn, _, err := a.dial(t.Context(), b.Addr().String(), "b", protoAPI)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.NetConn().Close()
	eventually(t, "b to have the connection", func() bool { return b.connected("a") == 1 })

	use(b, testSecret, fresh) // step 1: also accept the new secret
	use(b, fresh, testSecret) // step 2: use the new secret, which replica "a" does not accept yet
	if b.connected("a") != 1 {
		t.Error("the connection ended although its secret is accepted")
	}
	if _, err := a.meet(t.Context(), b.Addr().String()); !errors.Is(err, ErrWrongSecret) {
		t.Errorf("b shows a secret that a does not have: %v", err)
	}
	use(a, testSecret, fresh)
	if _, err := a.meet(t.Context(), b.Addr().String()); err != nil {
		t.Errorf("each has the secret that the other uses: %v", err)
	}
	late, _, err := a.dialTLS(t.Context(), b.Addr().String(), protoAPI) // TLS is complete, but no Hello has been sent
	if err != nil {
		t.Fatal(err)
	}
	defer late.NetConn().Close()
	use(b, fresh) // step 3: drop the old secret
	eventually(t, "the old connection to end", func() bool { return b.connected("a") == 0 })
	if _, err := exchangeHellos(late, a.localHello(), func(Hello) error { return nil }); err == nil {
		t.Error("the old secret still opens what it had begun to open")
	}
	eventually(t, "nothing of it to stay", func() bool { return b.connected("a") == 0 })
	if _, err := a.meet(t.Context(), b.Addr().String()); !errors.Is(err, ErrWrongSecret) {
		t.Errorf("a shows the old secret: %v", err)
	}
	use(a, fresh)
	if _, err := a.meet(t.Context(), b.Addr().String()); err != nil {
		t.Errorf("both use the new one: %v", err)
	}
}

func TestRenewalAffectsOnlyNewConnections(t *testing.T) {
	renew := func(l *testPort, ca testcert.Certificate) { l.Renew(ca.Issue(l.id).TLS, ca.Pool()) }
	oldCA := testcert.New("old CA")
	newCA := testcert.New("new CA")
	a := startPort(t, "a", nil)
	b := startPort(t, "b", nil)
	renew(a, oldCA)
	renew(b, oldCA)
	conn, _, err := a.dial(t.Context(), b.Addr().String(), "b", protoAPI)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.NetConn().Close()
	eventually(t, "b to have the connection", func() bool { return b.connected("a") == 1 })

	renew(b, newCA)
	if _, err := a.meet(t.Context(), b.Addr().String()); !errors.Is(err, ErrUntrusted) {
		t.Errorf("a has only the old CA: %v", err)
	}
	if b.connected("a") != 1 {
		t.Error("the renewal has closed the connection")
	}
	renew(a, newCA)
	if _, err := a.meet(t.Context(), b.Addr().String()); err != nil {
		t.Errorf("both have the new CA: %v", err)
	}
}
