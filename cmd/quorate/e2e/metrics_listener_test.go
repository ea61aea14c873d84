package e2e

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestMetricsListener(t *testing.T) {
	t.Parallel()
	c, _, _ := e2ekit.StartStandalone(t, "metrics.address=127.0.0.1:0")
	address := c.Status(0).Replicas[0].Addresses.Metrics
	for path, want := range map[string]string{"/metrics": "HTTP/1.0 200 ", "/api/v1/status": "HTTP/1.0 404 "} {
		if got := sendRaw(t, address, "GET "+path+" HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
