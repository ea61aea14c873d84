package proxy

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/sessioncount"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// recordSession counts the request's session for drains. x.resp must hold the response headers.
func (a *attempt) recordSession(d *route.Decision) {
	x := a.x
	if !d.Context.TracksSessions() {
		return
	}
	created := ""
	for i := range x.resp.Fields {
		if f := &x.resp.Fields[i]; f.ID == http1.SetCookie {
			created = cmp.Or(d.Policy.SessionSetBy(bytesconv.UnsafeString(f.Value.Of(x.upstreamBuf))), created)
		}
	}
	d.RecordSession(&x.facts, created, x.timing.now().Sub(x.p.started))
}

// SeenSessions returns the sessions that this replica has seen on a worker; see
// [route.Table.SeenSessions].
func (p *Proxy) SeenSessions(r fsm.JVMRoute, path fsm.Path) (seen sessioncount.Sample, complete bool) {
	return p.table.Load().SeenSessions(r, path, time.Since(p.started))
}
