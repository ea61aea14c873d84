package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// Who may do what. If tokens are configured, each request needs one with a high enough role. If
// not, the listener's networks decide, and this file only keeps web pages of others from using an
// operator's browser:
//
//	a form, an image or a script elsewhere       cannot send X-Quorate-Request, so it changes nothing.
//	                                             Sec-Fetch-Site tells that it asks, so it gets nothing either
//	a page whose name was made to resolve to     has that name in Host. It can neither change anything nor read
//	the address of this replica (DNS rebinding)  what requires the admin role. On loopback it can read nothing
//
// A browser sends a token as the password of Basic, by itself and also for other sites. So the same rules count
// for a password.
//
// Health is for everybody in an allowed network.

// The roles of tokens. roleNone marks a route that requires no token.
const (
	roleNone  = "none"
	roleView  = "view"
	roleDrain = "drain"
	roleAdmin = "admin"
)

// rank orders the roles. A higher one may do all that a lower one may.
var rank = map[string]int{roleView: 1, roleDrain: 2, roleAdmin: 3}

// userHeader has the user's name when the command line asks. No page can make a browser send a
// header that begins with Sec-, so a request with it may call this replica by any name.
const userHeader = "Sec-Quorate-User"

// caller is the authorized sender of a request.
type caller struct {
	name     string // for the history: the name of the token, else the name that the user states, else the address
	role     string // admin if no tokens are configured
	hasToken bool
}

type callerKey struct{}

// callerOf returns the caller that the router has authorized.
func callerOf(r *http.Request) caller {
	c, _ := r.Context().Value(callerKey{}).(caller)
	return c
}

// UserOf returns the name and the role (view, drain or admin) of the token with which a page was requested. If no tokens
// are configured, the name is empty and the role is admin.
func UserOf(r *http.Request) (name, role string) {
	c := callerOf(r)
	if c.hasToken {
		name = c.name
	}
	return name, c.role
}

// An authorizer checks that the sender of a request has a role. If the sender does not, it has sent the response.
type authorizer func(w http.ResponseWriter, r *http.Request, role string) (caller, bool)

// authorize is the authorizer of the API.
func (s *Server) authorize(w http.ResponseWriter, r *http.Request, role string) (caller, bool) {
	change := changesState(r)
	marked := r.Header.Get("X-Quorate-Request") == "1"
	if foreign(r) {
		refuse(w, http.StatusForbidden, "forbidden", "cross-site requests are not allowed")
		return caller{}, false
	}
	if s.tokens.Load() != nil {
		c, ok := s.authorizeToken(w, r, role)
		if _, bearer := bearerToken(r); ok && change && !marked && !bearer { // a browser also sends a password for other sites
			refuse(w, http.StatusForbidden, "forbidden", "a request that changes state with Basic authentication requires the header X-Quorate-Request: 1")
			return caller{}, false
		}
		return c, ok
	}
	switch user := r.Header.Get(userHeader); {
	case change && !marked:
		refuse(w, http.StatusForbidden, "forbidden", "a request that changes state requires the header X-Quorate-Request: 1")
		return caller{}, false
	case user != "":
		return caller{name: user, role: roleAdmin}, true
	case (change || role == roleAdmin || s.loopback()) && !s.checkHost(w, r):
		return caller{}, false
	}
	return caller{name: cmp.Or(typedName(r), remoteHost(r)), role: roleAdmin}, true
}

// authorizeBrowser is the authorizer of the console. It makes a browser prompt for a missing token.
func (s *Server) authorizeBrowser(w http.ResponseWriter, r *http.Request, role string) (caller, bool) {
	if s.tokens.Load() != nil {
		w.Header().Set("WWW-Authenticate", basic)
	}
	c, ok := s.authorize(w, r, role)
	if ok {
		w.Header().Del("WWW-Authenticate")
	}
	return c, ok
}

// authorizeToken is the authorizer that checks only the token. Tokens must be configured.
func (s *Server) authorizeToken(w http.ResponseWriter, r *http.Request, role string) (caller, bool) {
	token, sent := credential(r)
	why := "the supplied token is not listed in admin.tokens_file"
	switch t := s.find(token); {
	case t != nil && sent && rank[t.Role] >= rank[role]:
		return caller{name: t.Name, role: t.Role, hasToken: true}, true
	case t != nil && sent:
		why = "token " + t.Name + " has the " + t.Role + " role in admin.tokens_file"
	case token == "":
		why = "no token was supplied"
	}
	w.Header().Add("WWW-Authenticate", "Bearer")
	refuse(w, http.StatusUnauthorized, "unauthorized", "a token with the "+role+" role is required: "+why)
	return caller{}, false
}

// stillAuthorized repeats the check of the router after a long wait, during which the token may have been revoked.
func (s *Server) stillAuthorized(w http.ResponseWriter, r *http.Request, role string) bool {
	_, ok := s.authorize(w, r, role)
	return ok
}

// checkHost protects against DNS rebinding. If the Host header could belong to another site, it has sent the response.
func (s *Server) checkHost(w http.ResponseWriter, r *http.Request) bool {
	if s.ours(r.Host) {
		return true
	}
	refuse(w, http.StatusMisdirectedRequest, "asked by a name",
		"the Host header "+quote(r.Host)+" is rejected to prevent DNS rebinding: use an IP address or localhost, or set admin.tokens_file")
	return false
}

func remoteHost(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr) // Server.network has checked the address
	return host
}

// foreign reports whether a page of another site has made the request, as opposed to a user who has followed a link
// from there. Only browsers send these headers.
func foreign(r *http.Request) bool {
	site, mode := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Sec-Fetch-Mode")
	return (site == "cross-site" || site == "same-site") && mode != "" && mode != "navigate"
}

func (s *Server) loopback() bool {
	a, err := netip.ParseAddrPort(s.listener.Addr().String())
	return err == nil && a.Addr().Unmap().IsLoopback()
}

// ours says whether a Host can only mean this replica. The name of another site can be made to
// resolve to this address; for a browser its pages and ours would be one site then.
func (s *Server) ours(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	if _, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil || strings.EqualFold(name, "localhost") {
		return true
	}
	own, _, err := net.SplitHostPort(s.c.Address)
	return err == nil && own != "" && strings.EqualFold(name, own)
}

// credential returns the token of a request. A browser cannot send a bearer token by itself, so the token may
// also be the password of Basic.
func credential(r *http.Request) (token string, ok bool) {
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

// basic makes a browser ask for a password.
const basic = `Basic realm="quorate", charset="UTF-8"`

// find returns the line of a token in the tokens file, that with the highest role. nil: there is none.
func (s *Server) find(token string) (found *Token) {
	hash := sha256.Sum256([]byte(token))
	all := *s.tokens.Load()
	for i := range all {
		if subtle.ConstantTimeCompare(all[i].Hash[:], hash[:]) == 1 && (found == nil || rank[all[i].Role] > rank[found.Role]) {
			found = &all[i]
		}
	}
	return found
}

// An answer may go on for hours. It ends when the token is taken away or gets a lower role.

// errTokenOver is why.
var errTokenOver = errors.New("the token is no longer valid")

// answering is a request with a token while it is answered.
type answering struct {
	w     http.ResponseWriter
	token string
	rank  int // of its role when the request came
	end   context.CancelCauseFunc
}

// whileValid ends the context of a request when its token is not valid any more.
func (s *Server) whileValid(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, ok := credential(r)
		if !ok || s.tokens.Load() == nil {
			next.ServeHTTP(w, r)
			return
		}
		ctx, end := context.WithCancelCause(r.Context())
		a := &answering{w: w, token: token, end: end}
		defer end(nil)
		s.answers.Lock()
		if t := s.find(token); t != nil {
			a.rank = rank[t.Role]
		}
		s.answers.open[a] = true
		s.answers.Unlock()
		defer func() {
			s.answers.Lock()
			defer s.answers.Unlock()
			delete(s.answers.open, a)
		}()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// endOthers ends the answers whose tokens are not valid any more. s.answers is locked.
func (s *Server) endOthers() {
	for a := range s.answers.open {
		if t := s.find(a.token); a.rank > 0 && (t == nil || rank[t.Role] < a.rank) {
			a.end(errTokenOver)
			_ = http.NewResponseController(a.w).SetWriteDeadline(time.Now().Add(5 * time.Second)) // also for a client that reads slowly
		}
	}
}
