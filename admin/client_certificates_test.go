package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/internal/clientca"
)

func TestRequestThatWasReadBeforeAnExclusionIsRefused(t *testing.T) {
	s := &Server{cfg: Config{Verified: new(clientca.Conns)}}
	handler := s.refuseExcluded(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	ctx := context.WithValue(t.Context(), socketKey{}, new(net.TCPConn))
	for want, state := range map[int]*tls.ConnectionState{
		http.StatusForbidden: {VerifiedChains: [][]*x509.Certificate{{}}},
		http.StatusOK:        {},
	} {
		r, w := httptest.NewRequestWithContext(ctx, "GET", "/", nil), httptest.NewRecorder()
		r.TLS = state
		handler.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("with %d verified chains: got %d, want %d", len(state.VerifiedChains), w.Code, want)
		}
	}
}
