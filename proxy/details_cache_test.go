package proxy

import (
	"testing"

	"github.com/quorate/quorate/internal/counters"
)

func TestDetailsCountTheCacheOnlyWhileARuleEnablesIt(t *testing.T) {
	r, _ := startCache(t, serveEditions(public))
	for range 3 {
		r.get("/")
		r.awaitIdle()
	}
	got := r.Details(counters.Query{}).Cache
	if got == nil || *got != (counters.Cache{Requests: 3, Hits: 2}) {
		t.Errorf("the counters are %+v", got)
	}
	r.setRules()
	got = r.Details(counters.Query{}).Cache
	if got != nil {
		t.Errorf("without a rule, the counters are %+v", got)
	}
}
