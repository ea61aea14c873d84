//go:build check

package wire

import (
	"crypto/tls"
	"testing"
	"time"
)

// Close does not wait to send close_notify to a peer that has stopped reading.
func TestCheckLatencyOfCloseWithFullBuffers(t *testing.T) {
	c, p := tlsConn(t, tls.VersionTLS13)
	fillSocketBuffers(t, c, p.cork.TCPConn)
	c.SetWriteTimeout(testTimeout)
	begun := time.Now()
	c.Close()
	took := time.Since(begun)
	if took > 2*time.Second {
		t.Fatalf("closing took %v", took)
	}
}
