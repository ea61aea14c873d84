package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// verifyModes lists the ways to verify a worker's certificate, from the least to the most strict.
var verifyModes = []string{"none", "ca", "full"}

// WeakestVerification returns the least strict verification that an application of the worker uses.
// global is upstream.tls.verify, and is also the result for a worker without applications.
func (t *Table) WeakestVerification(r fsm.JVMRoute, global string) string {
	weakest := ""
	if t.hasApplications {
		t.eachContext(r, appid.ID{}, func(c *Context) {
			mode := cmp.Or(c.Application().VerifyWorkers, global)
			if weakest == "" || slices.Index(verifyModes, mode) < slices.Index(verifyModes, weakest) {
				weakest = mode
			}
		})
	}
	return cmp.Or(weakest, global)
}
