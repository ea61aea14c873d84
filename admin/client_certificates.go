package admin

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"

	"github.com/quorate/quorate/internal/endpoint"
)

// socketKey is the key of the net.Conn below TLS in the context of a connection. Closing that
// socket cannot block, unlike closing the TLS connection.
type socketKey struct{}

// watchClientCertificates adds the connections of s.http to Config.Verified, and keeps those that it
// has excluded from being served.
func (s *Server) watchClientCertificates() {
	connContext := s.http.ConnContext
	s.http.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(connContext(ctx, c), socketKey{}, c.(*tls.Conn).NetConn())
	}
	s.http.ConnState = s.trackConn
	s.http.Handler = s.refuseExcluded(s.http.Handler)
}

// trackConn implements http.Server.ConnState. StateActive is the first state after the handshake.
func (s *Server) trackConn(c net.Conn, state http.ConnState) {
	secure := c.(*tls.Conn)
	socket := secure.NetConn()
	switch state {
	case http.StateActive:
		if s.cfg.Verified.Add(socket, new(secure.ConnectionState())) != nil {
			socket.Close()
		}
	case http.StateClosed, http.StateHijacked:
		s.cfg.Verified.Remove(socket)
	}
}

// refuseExcluded rejects the requests of an excluded client. Its socket is closed, but net/http still
// serves a request that it has already read.
func (s *Server) refuseExcluded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		socket := r.Context().Value(socketKey{}).(net.Conn)
		if len(r.TLS.VerifiedChains) > 0 && !s.cfg.Verified.Contains(socket) {
			WriteError(w, endpoint.Errorf(endpoint.Forbidden, "the client certificate is no longer trusted"))
			return
		}
		next.ServeHTTP(w, r)
	})
}
