package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/internal/endpoint"
)

// This file implements authentication and authorization. If tokens are configured, every request
// needs a token with a sufficient role. Otherwise access is limited by the allowed networks and
// by the local user (local_users.go), and the checks here stop other websites from abusing an operator's browser:
//
//   - Cross-site request forgery: a form, image or script on another site cannot send the
//     X-Quorate-Request header, so it cannot change anything. Sec-Fetch-Site identifies such a
//     request, so it cannot read anything either.
//   - DNS rebinding: a page whose host name resolves to this replica sends that name in the Host
//     header. It can neither change anything nor read what requires the admin role. If the listener
//     is on loopback, it cannot read anything.
//
// A browser sends a token as the Basic authentication password, automatically and also on behalf of
// other sites, so the cross-site checks apply to passwords too.
//
// The health endpoints are open to every client in an allowed network.

// A permission is what a request requires of its token.
type permission struct {
	role         string // the lowest role in roleRank that has it
	admitsDeploy bool   // the deploy role has it too, within its balancer
}

// allows reports whether t has the permission that r requires.
func (t *Token) allows(r *http.Request, need permission) bool {
	if t.Role != api.RoleDeploy {
		return api.RoleRank[t.Role] >= api.RoleRank[need.role]
	}
	isRead := need.role == api.RoleView && !changesState(r) // a dry run needs only the view role too
	return isRead || need.admitsDeploy
}

// readRank returns the rank of the role whose queries t can send.
func (t *Token) readRank() int {
	if t.Role == api.RoleDeploy {
		return api.RoleRank[api.RoleView]
	}
	return api.RoleRank[t.Role]
}

// userHeader carries the user name in requests from the command line. A web page cannot make a
// browser send a header that starts with Sec-, so requests with this header are exempt from the
// Host check.
const userHeader = "Sec-Quorate-User"

// caller is the authorized sender of a request.
type caller struct {
	control.Caller
	hasToken bool
}

type callerKey struct{}

// callerOf returns the caller that the router has authorized.
func callerOf(r *http.Request) caller {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c
}

// UserOf returns the name and role (view, deploy, drain or admin) of the token that authorized a request.
// If no tokens are configured, the name is empty and the role is admin or view.
func UserOf(r *http.Request) (name, role string) {
	c := callerOf(r)
	if c.hasToken {
		name = c.Name
	}
	return name, c.Role
}

// An authorizer returns the sender of a request, or an error if it lacks the permission. It can add
// a challenge to the response headers.
type authorizer func(w http.ResponseWriter, r *http.Request, need permission) (caller, error)

// authorize is the authorizer of the API.
func (s *Server) authorize(w http.ResponseWriter, r *http.Request, need permission) (caller, error) {
	change := changesState(r)
	marked := isMarked(r)
	if isCrossSiteFetch(r) {
		return caller{}, s.reject(r, endpoint.Forbidden, "cross-site requests are not allowed")
	}
	if s.tokens.Load() != nil {
		c, err := s.authorizeToken(w, r, need)
		// Browsers also attach the Basic password to cross-site requests, so a change needs the
		// X-Quorate-Request header, which other sites cannot send.
		_, bearer := bearerToken(r)
		isUnmarkedChange := change && !marked
		if err == nil && isUnmarkedChange && !bearer {
			return caller{}, s.reject(r, endpoint.Forbidden, "a request that changes state with Basic authentication requires the header X-Quorate-Request: 1")
		}
		return c, err
	}
	if change && !marked {
		return caller{}, s.reject(r, endpoint.Forbidden, "a request that changes state requires the header X-Quorate-Request: 1")
	}
	role, err := s.roleWithoutToken(r, need)
	if err != nil {
		return caller{}, err
	}
	if user := r.Header.Get(userHeader); user != "" {
		return caller{Name: user, Role: role}, nil
	}
	if change || need.role == api.RoleAdmin || s.listensOnLoopback() {
		if err := s.checkHost(r); err != nil {
			return caller{}, err
		}
	}
	return caller{Name: cmp.Or(consoleUserName(r), remoteHost(r)), Role: role}, nil
}

// authorizeBrowser is the authorizer of the console. It makes a browser prompt for a missing token.
func (s *Server) authorizeBrowser(w http.ResponseWriter, r *http.Request, need permission) (caller, error) {
	if s.tokens.Load() != nil {
		w.Header().Set("WWW-Authenticate", basicChallenge)
	}
	c, err := s.authorize(w, r, need)
	if err == nil {
		w.Header().Del("WWW-Authenticate")
	}
	return c, err
}

// authorizeToken is an authorizer that checks only the token. Tokens must be configured.
func (s *Server) authorizeToken(w http.ResponseWriter, r *http.Request, need permission) (caller, error) {
	token, sent := requestToken(r)
	t, mayBeUnknown := s.lookupToken(token), false
	if t == nil && token != "" {
		mayBeUnknown = len(s.cfg.NotReady()) > 0
		t = s.lookupToken(token) // the replica may have received the tokens and become ready in the meantime
	}
	code, why := endpoint.Unauthorized, ""
	switch {
	case token == "" && (t == nil || !sent):
		why = "no token was supplied"
	case t == nil && mayBeUnknown:
		code = endpoint.TokenUnverified
		why = "the supplied token is not listed in admin.tokens_file, and this replica is not ready, so it may lack the cluster's tokens"
	case t == nil:
		why = "the supplied token is not listed in admin.tokens_file or by `quorate tokens list`"
	case t.hasExpired():
		why = "token " + t.Name + " expired at " + t.expires.UTC().Format(time.RFC3339)
	case t.allows(r, need):
		s.uses.Store(t.Name, time.Now())
		return caller{Name: t.Name, Role: t.Role, Balancer: t.Balancer, TeamTokens: s.teamTokens(t.Balancer), hasToken: true}, nil
	case t.Role == api.RoleDeploy:
		why = "token " + t.Name + " has the deploy role, which can only drain, hold, release, purge, roll and roll out in the balancer " + t.Balancer + "; ask an operator"
	case t.replicated:
		why = "token " + t.Name + " has the " + t.Role + " role"
	default:
		why = "token " + t.Name + " has the " + t.Role + " role in admin.tokens_file"
	}
	w.Header().Add("WWW-Authenticate", "Bearer")
	return caller{}, s.reject(r, code, "a token with the "+need.role+" role is required: "+why)
}

// reject returns the error for a request without permission, and logs it unless too many requests
// are being rejected.
func (s *Server) reject(r *http.Request, code endpoint.Code, why string) error {
	if s.rejections.Allow() {
		s.cfg.Log.Warn("admin request rejected", "source", remoteHost(r), "method", r.Method, "path", r.URL.Path[:min(len(r.URL.Path), 200)],
			"status", code.Status(), "why", why, "omitted", s.unlogged.Swap(0))
	} else {
		s.unlogged.Add(1)
	}
	return endpoint.Errorf(code, "%s", why)
}

// checkHost protects against DNS rebinding. It returns an error if the Host header could belong to
// another site.
func (s *Server) checkHost(r *http.Request) error {
	if s.isOwnHost(r.Host) {
		return nil
	}
	return endpoint.Errorf(endpoint.HostRejected,
		"the Host header %q is rejected to prevent DNS rebinding: use an IP address or localhost, or set admin.tokens_file", r.Host)
}

func remoteHost(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // restrictNetworks has already validated RemoteAddr
	return host
}

// isCrossSiteFetch reports whether a page on another site issued the request. Following a link from
// another site does not count. Only browsers send the Sec-Fetch headers.
func isCrossSiteFetch(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	mode := r.Header.Get("Sec-Fetch-Mode")
	isOtherOrigin := site == "cross-site" || site == "same-site"
	return isOtherOrigin && mode != "" && mode != "navigate"
}

func isMarked(r *http.Request) bool { return r.Header.Get("X-Quorate-Request") == "1" }

// isFromSettingsPage reports whether a browser has followed a link on that page of the console. Other clients can
// also send a Referer with this host, after a redirect to the clean form of a path.
func isFromSettingsPage(r *http.Request) bool {
	page, err := url.Parse(r.Referer())
	return r.Header.Get("Sec-Fetch-Site") == "same-origin" || (err == nil && page.Host == r.Host && page.Path == "/settings")
}

func (s *Server) listensOnLoopback() bool {
	a, err := netip.ParseAddrPort(s.listener.Addr().String())
	return err == nil && a.Addr().Unmap().IsLoopback()
}

// isOwnHost reports whether a Host header can only refer to this replica. An attacker can make any
// other name resolve to this address, and a browser would then treat the attacker's pages and ours
// as the same origin.
func (s *Server) isOwnHost(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	if _, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil || strings.EqualFold(name, "localhost") {
		return true
	}
	own, _, err := net.SplitHostPort(s.cfg.Address)
	return err == nil && own != "" && strings.EqualFold(name, own)
}

// requestToken returns the token of a request. Browsers cannot send bearer tokens automatically, so
// the token is also accepted as the Basic authentication password.
func requestToken(r *http.Request) (token string, ok bool) {
	if token, ok = bearerToken(r); !ok {
		_, token, ok = r.BasicAuth()
	}
	return token, ok
}

// bearerToken returns the token of the Bearer scheme, whose name is case-insensitive (RFC 9110, section 11.1).
func bearerToken(r *http.Request) (token string, ok bool) {
	scheme, token, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	if !ok || !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return strings.TrimLeft(token, " "), true
}

// basicChallenge is the WWW-Authenticate value that makes a browser prompt for a password.
const basicChallenge = `Basic realm="quorate", charset="UTF-8"`

// lookupToken returns the entry for a token, which may have expired, or nil if there is none. If the token
// is listed several times, the highest role wins.
func (s *Server) lookupToken(token string) (found *Token) {
	hash := sha256.Sum256([]byte(token))
	all := *s.tokens.Load()
	for i := range all {
		if subtle.ConstantTimeCompare(all[i].Hash[:], hash[:]) == 1 && (found == nil || api.RoleRank[all[i].Role] > api.RoleRank[found.Role]) {
			found = &all[i]
		}
	}
	if found == nil {
		text := []byte(hex.EncodeToString(hash[:]))
		for _, t := range s.replicatedTokens() {
			if subtle.ConstantTimeCompare([]byte(t.Hash), text) == 1 {
				found = &Token{Name: t.Name, Role: t.Role, Balancer: t.Balancer, replicated: true}
				if t.Expires != 0 {
					found.expires = time.UnixMilli(t.Expires)
				}
			}
		}
	}
	return found
}

func (t *Token) hasExpired() bool { return !t.expires.IsZero() && !time.Now().Before(t.expires) }

// errTokenRevoked is the cause with which a request is canceled when its token is removed or
// demoted. Some responses, such as event streams, last for hours.
var errTokenRevoked = errors.New("the token is no longer valid")

// activeRequest is an in-flight request that carries a token.
type activeRequest struct {
	w      http.ResponseWriter
	token  string
	rank   int // the token's readRank when the request arrived
	cancel context.CancelCauseFunc
}

// cancelOnRevoke wraps next so that the request context is canceled when the request's token is
// revoked.
func (s *Server) cancelOnRevoke(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, ok := requestToken(r)
		if !ok || s.tokens.Load() == nil {
			next.ServeHTTP(w, r)
			return
		}
		ctx, end := context.WithCancelCause(r.Context())
		a := &activeRequest{w: w, token: token, cancel: end}
		defer end(nil)
		s.active.Lock()
		if t := s.lookupToken(token); t != nil {
			a.rank = t.readRank()
			if !t.expires.IsZero() {
				defer time.AfterFunc(time.Until(t.expires)+time.Millisecond, s.TokensChanged).Stop()
			}
		}
		s.active.open[a] = true
		s.active.Unlock()
		defer func() {
			s.active.Lock()
			defer s.active.Unlock()
			delete(s.active.open, a)
		}()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// cancelRevoked cancels the in-flight requests whose tokens have expired, or were removed or demoted. s.active must
// be locked.
func (s *Server) cancelRevoked() {
	for a := range s.active.open {
		if a.rank <= 0 {
			continue
		}
		t := s.lookupToken(a.token)
		if t == nil || t.hasExpired() || t.readRank() < a.rank {
			a.cancel(errTokenRevoked)
			// The deadline also interrupts a write to a slow client.
			_ = http.NewResponseController(a.w).SetWriteDeadline(time.Now().Add(5 * time.Second))
		}
	}
}

// authorizeLink is the authorizer of the manager page. Its commands are GET requests, so without tokens the Host header
// is always checked.
func (s *Server) authorizeLink(w http.ResponseWriter, r *http.Request, need permission) (caller, error) {
	if s.tokens.Load() == nil {
		role, err := s.roleWithoutToken(r, need)
		return caller{Name: remoteHost(r), Role: role}, cmp.Or(err, s.checkHost(r))
	}
	w.Header().Set("WWW-Authenticate", basicChallenge)
	c, err := s.authorizeToken(w, r, need)
	if err == nil {
		w.Header().Del("WWW-Authenticate")
	}
	return c, err
}

// authorizerKey is the key of the route's authorizer in the context of a request.
type authorizerKey struct{}

// Authorize returns the sender of a request for a page, or an error if the sender lacks a role that is higher than the
// page's own.
func Authorize(w http.ResponseWriter, r *http.Request, role string) (control.Caller, error) {
	c, err := r.Context().Value(authorizerKey{}).(authorizer)(w, r, permission{role: role})
	return c.Caller, err
}
