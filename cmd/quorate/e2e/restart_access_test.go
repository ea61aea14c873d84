//go:build e2e && unix

package e2e

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// startTCPEcho starts a server that repeats its input, and returns its address.
func startTCPEcho(t *testing.T) string {
	l := testenv.Listen(t)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				io.Copy(conn, struct{ io.Reader }{conn})
			}()
		}
	}()
	return l.Addr().String()
}

func echoByte(conn net.Conn) error {
	conn.Write([]byte{'x'})
	_, err := conn.Read(make([]byte, 1))
	return err
}

func TestReplacedProcessClosesTheConnectionsOfExcludedClients(t *testing.T) {
	t.Parallel()
	ca, crl := testcert.New("ca"), filepath.Join(t.TempDir(), "crl.pem")
	alice, bob, carol, soon := ca.Issue("alice"), ca.Issue("bob"), ca.Issue("carol"), time.Now().Add(time.Hour)
	caFile, key, err := ca.Write(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	const section = "traffic.listeners[1].tls."
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, TCP: []string{"db"}, Set: []string{
		section + "cert_file=" + caFile, section + "key_file=" + key, section + "client_auth=require",
		section + "client_ca_file=" + caFile,
	}})
	r := c.Replicas[0]
	const balancer = "balancer: db"
	file, err := os.ReadFile(r.File)
	c.Must(err)
	c.WriteFile(r.File, strings.Replace(string(file), balancer, balancer+", tls: {client_crl_file: '"+crl+"'}", 1))
	c.WriteFile(crl, string(ca.CRL(soon)))
	c.StartAll()
	e2ekit.AwaitCLI(t, c, "workers add db1 --balancer db --url tcp://"+startTCPEcho(t), 0)
	c.AwaitWorkersUp("db1")
	connect := func(client testcert.Certificate) net.Conn {
		conn, err := tls.Dial("tcp", r.TCP["db"], &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{client.TLS}})
		c.Must(err)
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
		c.Must(echoByte(conn))
		return conn
	}
	awaitEnd := func(conn net.Conn) {
		t.Helper()
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("the connection is still open: %v", err)
		}
	}
	first := r.PID()
	kept, revoked, revokedInNewFile := connect(alice), connect(bob), connect(carol)

	c.Must(r.RestartInPlace())
	c.Must(echoByte(revoked))
	c.WriteFile(crl, string(ca.CRL(soon, bob.Serial())))
	awaitEnd(revoked)
	c.Must(echoByte(kept))

	file, err = os.ReadFile(r.File)
	c.Must(err)
	c.WriteFile(crl+".2", string(ca.CRL(soon, carol.Serial())))
	c.WriteFile(r.File, strings.Replace(string(file), crl, crl+".2", 1))
	e2ekit.AwaitCLI(t, c, "reload", 0)
	awaitEnd(revokedInNewFile)
	c.Must(echoByte(kept))

	// The first process learns of the allowlist from the third one, which has adopted it.
	c.WriteFile(r.File, strings.Replace(string(file), balancer, balancer+", allowed_cidrs: [192.0.2.0/24]", 1))
	c.Must(r.RestartInPlace())
	awaitEnd(kept)
	awaitExit(t, first)
}
