package route

import (
	"sync/atomic"

	"github.com/quorate/quorate/fsm"
)

// A Balancer is a group of nodes that share session settings. All versions of a table share the
// same Balancer value.
type Balancer struct {
	Name   string
	Number int64 // order of creation
	policy atomic.Pointer[Policy]
}

// Policy returns the current settings. The caller must not modify them.
func (b *Balancer) Policy() *Policy { return b.policy.Load() }

// A Policy specifies how a balancer handles sessions and failures. Its values come from CONFIG
// unless shared.affinity or shared.max_attempts overrides them.
type Policy struct {
	Cookie      string // name of the session cookie
	PathParam   string // name of the session's path parameter
	OwnCookie   string // name of the affinity cookie that quorate sets, or ""
	Sticky      bool   // sticky sessions are enabled; if false, so are Force and Remove
	Force       bool   // a session cannot fail over outside its domain
	Remove      bool   // the session ID is removed when a session leaves its domain
	Delimiter   string // separates the routes in a ranked session ID
	MaxAttempts int    // number of retries after the first attempt; none if 0 or less

	forced          bool   // Force comes from a shared setting rather than from CONFIG
	alternateCookie string // OwnCookie with alternateSuffix

	sameSite string // SameSite attribute of OwnCookie, or "" for auto
	secure   *bool  // Secure attribute of OwnCookie; if nil, it is set for HTTPS clients

	cookieDomain string // the application's affinity_cookie_domain, or ""

	// These are set if a setting gives the name, which then overrides that of the workers.
	isCookieConfigured, isPathParamConfigured bool

	// withoutOwnCookie is the policy of the sites without static workers, if OwnCookie comes from such workers.
	withoutOwnCookie *Policy

	application *fsm.Application // the application whose settings take precedence, or nil
	derivedFrom *Policy          // the balancer's policy, if application is set
}

// sameSiteAttributes maps the values of shared.affinity.same_site to those of the cookie attribute.
var sameSiteAttributes = map[string]string{"strict": "Strict", "lax": "Lax", "none": "None"}

func newPolicy(b *fsm.Balancer, s *fsm.Settings) *Policy {
	a := &s.Affinity
	p := &Policy{
		Cookie:      b.Cookie,
		PathParam:   b.PathParam,
		Sticky:      b.Sticky,
		Force:       b.StickyForce,
		Remove:      b.StickyDrop,
		MaxAttempts: b.MaxAttempts,
		Delimiter:   a.Delimiter,
		sameSite:    sameSiteAttributes[a.SameSite],
		secure:      a.Secure,
	}
	overrideIfSet(&p.Sticky, a.Sticky)
	overrideIfSet(&p.Force, a.Force)
	overrideIfSet(&p.Remove, a.Drop)
	overrideIfSet(&p.MaxAttempts, s.MaxAttempts)
	if a.Cookie != "" {
		p.Cookie, p.isCookieConfigured = a.Cookie, true
	}
	if a.PathParam != "" {
		p.PathParam, p.isPathParamConfigured = a.PathParam, true
	}
	if a.Mode == "none" || p.Cookie == "" || p.PathParam == "" {
		p.Sticky = false
	}
	p.Force = p.Force && p.Sticky
	p.forced = p.Force && a.Force != nil
	p.Remove = p.Remove && p.Sticky
	return p
}

func overrideIfSet[T any](v *T, by *T) {
	if by != nil {
		*v = *by
	}
}
