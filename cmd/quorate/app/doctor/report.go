package doctor

import (
	"fmt"
	"sync"

	"github.com/quorate/quorate/admin/api"
)

// report collects findings. Concurrent checks each get their own; see runConcurrently.
type report struct {
	findings []api.Finding
}

func (x *report) ok(what, format string, args ...any) { x.add("ok", what, format, args) }

func (x *report) warn(what, format string, args ...any) { x.add("warn", what, format, args) }

func (x *report) fail(what, format string, args ...any) { x.add("fail", what, format, args) }

func (x *report) add(result, what, format string, args []any) {
	x.findings = append(x.findings, api.Finding{Result: result, What: what, Detail: fmt.Sprintf(format, args...)})
}

// runConcurrently runs the checks concurrently and appends their findings in argument order.
func (x *report) runConcurrently(checks ...func(*report)) {
	each := make([]report, len(checks))
	var wg sync.WaitGroup
	for i, check := range checks {
		wg.Go(func() { check(&each[i]) })
	}
	wg.Wait()
	for i := range each {
		x.findings = append(x.findings, each[i].findings...)
	}
}
