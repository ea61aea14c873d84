package route

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// SharesCookie reports whether a session that starts in the context at from also binds its client to the
// context at to, on the same virtual host of a worker. An application's own cookie is assumed to have the
// path of its context, as in the servlet specification.
func (t *Table) SharesCookie(r fsm.JVMRoute, vhost int, from, to fsm.Path) bool {
	w, isKnown := t.nodes.get(string(r))
	if !isKnown || w.balancer == nil {
		return false
	}
	setter, reader := w.policyAt(vhost, from), w.policyAt(vhost, to)
	if setter == nil || reader == nil || !reader.Sticky {
		return false
	}
	if setter.OwnCookie != "" {
		return setter.OwnCookie == reader.OwnCookie // an affinity cookie covers all paths of the worker
	}
	return appid.Encloses(from, to) && w.sessionCookie(setter) == w.sessionCookie(reader)
}

// policyAt returns the policy of one of the worker's contexts, or nil if there is no such context.
func (w *worker) policyAt(vhost int, path fsm.Path) *Policy {
	x := w.entryOf(vhost, path)
	if x == nil {
		return nil
	}
	p := x.context.applicationPolicy(w.balancer.Policy())
	if p.withoutOwnCookie != nil && w.cookie == "" {
		return p.withoutOwnCookie
	}
	return p
}

// sessionCookie returns the name under which the worker starts sessions in a context with the policy p.
func (w *worker) sessionCookie(p *Policy) string {
	if p.isCookieConfigured {
		return p.Cookie
	}
	return w.names.Value().cookie
}
