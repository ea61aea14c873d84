package server_test

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

func TestMetricsAddressServesOnlyMetrics(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, "metrics.address=127.0.0.1:0", servertest.RequireTokens(t))
	address := s.Status(t).Replicas[0].Addresses.Metrics
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for path, want := range map[string]int{"/metrics": 200, "/api/v1/status": 404} {
		response, err := client.Get("http://" + address + path)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s: status %d, want %d", path, response.StatusCode, want)
		}
	}
}
