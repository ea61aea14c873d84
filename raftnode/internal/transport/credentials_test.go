package transport

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/test/testcert"
)

// An operatorCA is an operator-provided CA, stored in files.
type operatorCA struct {
	dir string
	ca  testcert.Certificate
}

func newOperator(t *testing.T) *operatorCA {
	t.Helper()
	o := &operatorCA{dir: t.TempDir(), ca: testcert.New("our company")}
	if _, _, err := o.ca.Write(o.dir, "ca"); err != nil {
		t.Fatal(err)
	}
	return o
}

// issue returns credentials for host with the given expiry time.
func (o *operatorCA) issue(t *testing.T, host string, until time.Time) *Credentials {
	t.Helper()
	cert, key, err := o.ca.IssueUntil(until, host).Write(o.dir, host)
	if err != nil {
		t.Fatal(err)
	}
	creds, err := loadCredentials(cert, key, filepath.Join(o.dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	return creds
}

func TestOwnCertificates(t *testing.T) {
	ours, theirs := newOperator(t), newOperator(t)
	hour := time.Now().Add(time.Hour)
	derived, err := NewCredentials("client", []Secret{testSecret})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		client *Credentials
		want   error
	}{
		// The ID "client" comes from the Hello, not from the certificate.
		{"one authority", ours.issue(t, "lb2.example", hour), nil},
		{"another authority", theirs.issue(t, "lb2.example", hour), ErrUntrusted},
		{"expired", ours.issue(t, "lb3.example", time.Now().Add(-time.Minute)), ErrUntrusted},
		{"derived from a secret", derived, ErrWrongSecret},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := startPort(t, "server", func(l *Config) { l.Creds = ours.issue(t, "lb1.example", hour) })
			client := startPort(t, "client", func(l *Config) { l.Creds = c.client })
			who, err := client.meet(t.Context(), server.Addr().String())
			if !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			}
			if c.want == nil && who.ID != "server" {
				t.Errorf("met %+v", who)
			}
		})
	}
}

func TestLoadCredentialsNamesTheFile(t *testing.T) {
	o := newOperator(t)
	o.issue(t, "lb1", time.Now().Add(time.Hour))
	file := func(name string) string { return filepath.Join(o.dir, name) }
	if _, err := loadCredentials(file("none"), file("lb1-key.pem"), file("ca.pem")); err == nil || !strings.Contains(err.Error(), file("none")) {
		t.Errorf("no certificate: %v", err)
	}
	if _, err := loadCredentials(file("lb1.pem"), file("lb1-key.pem"), file("none")); err == nil || !strings.Contains(err.Error(), file("none")) {
		t.Errorf("no authority: %v", err)
	}
	if _, err := loadCredentials(file("lb1.pem"), file("lb1-key.pem"), file("lb1-key.pem")); err == nil || !strings.Contains(err.Error(), file("lb1-key.pem")) {
		t.Errorf("a key as authority: %v", err)
	}
}

func TestNewCredentialsRefuses(t *testing.T) {
	if _, err := NewCredentials("", []Secret{testSecret}); err == nil {
		t.Error("no id was accepted")
	}
	if _, err := NewCredentials("a", nil); err == nil {
		t.Error("no secret was accepted")
	}
}

func loadCredentials(certFile, keyFile, caFile string) (*Credentials, error) {
	leaf, err := certfile.KeyPairFiles{Cert: certFile, Key: keyFile}.Load()
	if err != nil {
		return nil, fmt.Errorf("cluster certificate: %w", err)
	}
	return CredentialsFor(leaf, caFile)
}
