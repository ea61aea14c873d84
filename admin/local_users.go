package admin

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/internal/localuser"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/internal/loopdetect"
)

// Without tokens, the admin role takes the rights of the service. Other users of the replica's host have the view role.
// Clients on other hosts have admin.remote_role, and only those that the operator has listed can connect.

// isUnprivilegedKey is the key of a func() bool in the context of a connection.
type isUnprivilegedKey struct{}

// withLocalUser lets the requests of a connection look up its user.
func (s *Server) withLocalUser(ctx context.Context, c net.Conn) context.Context {
	if s.cfg.RequiresCertificate {
		return ctx
	}
	return context.WithValue(ctx, isUnprivilegedKey{}, sync.OnceValue(func() bool { return localuser.IsUnprivileged(c) }))
}

// roleWithoutToken returns the role of a request's sender, or an error if that lacks the permission.
func (s *Server) roleWithoutToken(r *http.Request, need permission) (string, error) {
	isUnprivileged, _ := r.Context().Value(isUnprivilegedKey{}).(func() bool)
	// A replica connects with the rights of the service, but any local user can register this port as a worker.
	isFromTrafficPort := r.Header.Get(loopdetect.Passed) != ""
	isRemoteViewer := s.cfg.RemoteClientsOnlyView && !isFromOwnHost(r)
	switch {
	case !isFromTrafficPort && !isRemoteViewer && (isUnprivileged == nil || !isUnprivileged()):
		return api.RoleAdmin, nil
	case api.RoleRank[need.role] <= api.RoleRank[api.RoleView]:
		return api.RoleView, nil
	case isRemoteViewer:
		return "", s.reject(r, endpoint.Forbidden, "admin.remote_role is view, so other hosts can only view: "+ViewerAdvice(r))
	case isFromTrafficPort:
		return "", s.reject(r, endpoint.Forbidden, "a request through a traffic port can only view: connect to the admin port, or set admin.tokens_file")
	}
	return "", s.reject(r, endpoint.Forbidden, "other users of the replica's host can only view: "+ViewerAdvice(r))
}

func isFromOwnHost(r *http.Request) bool {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && hostport.IsOwn(peer.Addr().Unmap())
}

// ViewerAdvice explains how the sender of r gets the admin role, if no tokens are configured.
func ViewerAdvice(r *http.Request) string {
	advice := "run quorate on the replica's host or in its container"
	if isFromOwnHost(r) {
		advice = localuser.Advice()
	}
	return advice + ", or set admin.tokens_file"
}

// RevealLocalUser lets a replica on this host find out which user runs this process. A client without a token calls
// it before it connects, because on Windows, a service under a restricted account cannot inspect other accounts' processes.
func RevealLocalUser() error { return localuser.Reveal() }
