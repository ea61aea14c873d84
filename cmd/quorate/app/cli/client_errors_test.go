package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/endpoint"
)

func TestStatusWaitRetriesOnlyAnUnverifiedToken(t *testing.T) {
	for code, want := range map[endpoint.Code]int{endpoint.TokenUnverified: 0, endpoint.Unauthorized: 1} {
		var requests atomic.Int32
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > 1 {
				json.NewEncoder(w).Encode(sampleStatus())
				return
			}
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"code": %q, "detail": "unknown token"}`, code)
		}))
		t.Cleanup(replica.Close)
		runOffline("status --wait 1m --addr "+replica.URL).want(t, want)
	}
}
