package proxy

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// ExplainSearch names the workers that would be asked for the inspected request's file if the worker of d lacked it.
// It returns "" if there are none.
func (in *Inspection) ExplainSearch(t *route.Table, d *route.Decision) string {
	x := in.x
	if x == nil || d.Node == nil || x.dispatch.borrowableKind(d) == route.NoFile {
		return ""
	}
	x.facts.Now = time.Now().UnixNano()
	lenders := t.LendersFor(&x.facts, d)
	search := fileSearch{supplier: lenders.LastSupplier(), lenders: lenders.InOrder(), asked: []*route.Node{d.Node}}
	var names []string
	for n := search.nextLender(); n != nil; n = search.nextLender() {
		search.asked = append(search.asked, n)
		names = append(names, n.Route)
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("if %s responds with 404, the file is requested without cookies from %s", d.Node.Route, textfmt.Some(names, route.MaxLenders))
}
