package route

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Balancer is a group of nodes that share settings for sessions. All versions of a table have the
// same Balancer.
type Balancer struct {
	Name   string
	Number int64 // order of creation
	policy atomic.Pointer[Policy]
}

// Policy returns the present settings. They must not be changed.
func (b *Balancer) Policy() *Policy { return b.policy.Load() }

// Policy is how a balancer treats sessions and failures: what CONFIG says, unless shared.affinity,
// shared.max_attempts or shared.wait_worker say something else.
type Policy struct {
	Cookie      string        // name of the session cookie
	PathParam   string        // name of the session's path parameter
	OwnCookie   string        // name of the session cookie that quorate sets itself; "": none
	Sticky      bool          // a session stays with its worker; if not, Force and Remove are off
	Force       bool          // a session does not leave its domain
	Remove      bool          // a session that leaves its domain loses its id
	Delimiter   string        // between the routes of a ranked session id
	WaitWorker  time.Duration // how long a request waits if no worker is usable
	MaxAttempts int           // tries after the first; 0 or less: none

	forced   bool   // Force is what the cluster's settings say
	sameSite string // SameSite attribute of OwnCookie; "": none
	secure   *bool  // Secure attribute of OwnCookie; nil: if the client uses https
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
	wait := b.WaitWorker
	override(&p.Sticky, a.Sticky)
	override(&p.Force, a.Force)
	override(&p.Remove, a.Drop)
	override(&p.MaxAttempts, s.MaxAttempts)
	override(&wait, s.WaitWorker)
	if a.Cookie != "" {
		p.Cookie = a.Cookie
	}
	if a.PathParam != "" {
		p.PathParam = a.PathParam
	}
	if a.Mode == "none" || p.Cookie == "" || p.PathParam == "" {
		p.Sticky = false
	}
	p.Force = p.Force && p.Sticky
	p.forced = p.Force && a.Force != nil
	p.Remove = p.Remove && p.Sticky
	p.WaitWorker = time.Duration(max(0, wait)) * time.Second
	return p
}

func override[T any](v *T, by *T) {
	if by != nil {
		*v = *by
	}
}
