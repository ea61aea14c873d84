//go:build check

package e2e

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

// Thousands of clients start an RSA handshake with the leader at once, as after a failover. That causes
// no election, and a connected client waits at most three times as long as with HAProxy.
func TestCheckLatencyDuringHandshakeBurst(t *testing.T) {
	const rounds = 5
	keyPair := filepath.Join(t.TempDir(), "rsa.pem")
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{
		"traffic.listeners[1].address=127.0.0.1:0", "traffic.listeners[1].tls.cert_file=" + keyPair, "traffic.listeners[1].tls.key_file=" + keyPair,
	}})
	c.WriteFile(keyPair, newRSAKeyPair(t))
	c.StartAll()
	worker := c.StartWorker("w1", "/shop")
	leader := c.LeaderIndex()
	before := c.Status(leader)
	own := before.Replica.Addresses.Traffic
	peerSecure := e2ekit.FreeAddress(t)
	peer := c.StartHAProxy(fmt.Sprintf(" bind %s ssl crt %s\n server w1 %s\n", peerSecure, keyPair, worker.Address))
	hello := recordClientHello()

	for _, clients := range []int{1500, 5000} {
		var ours, theirs []time.Duration
		for range rounds {
			ours = append(ours, longestWaitDuringBurst(t, own[0], own[1], hello, clients))
			theirs = append(theirs, longestWaitDuringBurst(t, peer, peerSecure, hello, clients))
		}
		slices.Sort(ours)
		slices.Sort(theirs)
		t.Logf("figure: longest wait during %d handshakes: quorate %v, HAProxy %v", clients, ours, theirs)
		if ours[rounds/2] > 3*theirs[rounds/2] {
			t.Errorf("%d handshakes: the median of the longest waits is %v, and %v with HAProxy", clients, ours[rounds/2], theirs[rounds/2])
		}
	}
	for i := range c.Replicas {
		if term := c.Status(i).Cluster.Term; term != before.Cluster.Term {
			t.Errorf("the term of %s rose from %d to %d", c.Replicas[i].Name, before.Cluster.Term, term)
		}
	}
}

// newRSAKeyPair returns a self-signed certificate and its RSA-2048 key as PEM.
func newRSAKeyPair(t *testing.T) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
}

// recordingConn keeps what is written to it, and has nothing to read.
type recordingConn struct {
	net.Conn
	written bytes.Buffer
}

func (c *recordingConn) Write(b []byte) (int, error) { return c.written.Write(b) }
func (c *recordingConn) Read([]byte) (int, error)    { return 0, io.EOF }

// recordClientHello returns the first message of a TLS client. All clients send the same one, so that this
// process computes nothing that could delay its own measurement.
func recordClientHello() []byte {
	var conn recordingConn
	tls.Client(&conn, &tls.Config{ServerName: "localhost", CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
	return conn.written.Bytes()
}

// longestWaitDuringBurst returns the longest response time on one connection to plain, while the clients
// start a handshake at secure.
func longestWaitDuringBurst(t *testing.T, plain, secure string, hello []byte, clients int) (longest time.Duration) {
	connected := &http.Client{Transport: new(http.Transport), Timeout: e2ekit.Timeout}
	defer connected.CloseIdleConnections()
	request := func() time.Duration {
		began := time.Now()
		resp, err := connected.Get("http://" + plain + "/shop/")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", plain, resp.Status, err)
		}
		return time.Since(began)
	}
	request()
	ended := make(chan error, 1)
	go func() { ended <- burst(secure, hello, clients) }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				t.Fatalf("%s: %v", secure, err)
			}
			return longest
		case <-time.After(5 * time.Millisecond):
			longest = max(longest, request())
		}
	}
}

// burst sends the ClientHello on many new connections, and waits until each has the server's response,
// which includes its signature.
func burst(address string, hello []byte, clients int) error {
	const handshakeRecord, minResponse = 22, 256
	var all []net.Conn
	for range clients {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(e2ekit.Timeout))
		if _, err := conn.Write(hello); err != nil {
			return err
		}
		all = append(all, conn)
	}
	response := make([]byte, minResponse)
	for _, conn := range all {
		if _, err := io.ReadFull(conn, response); err != nil || response[0] != handshakeRecord {
			return fmt.Errorf("no ServerHello: %x, %v", response[:8], err)
		}
	}
	return nil
}
