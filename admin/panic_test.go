package admin

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/test/panictest"
)

func TestPanicIsCountedAndAffectsOnlyOneRequest(t *testing.T) {
	counted := func() (sum uint64) {
		for _, total := range panics.Totals() {
			if total.Component == panics.Admin {
				sum += total.Count
			}
		}
		return sum
	}
	url := startServer(t, func(c *testConfig) { c.Status = func() api.Status { panic(panictest.Provoked) } })
	before := counted()
	if response, err := http.Get(url + "/api/v1/status"); err == nil {
		response.Body.Close()
		t.Errorf("the response was not aborted: %s", response.Status)
	}
	if got := counted() - before; got != 1 {
		t.Errorf("counted %d panics", got)
	}
	if code, _ := requestWithToken(t, "GET", url+"/health/live", ""); code != 200 {
		t.Errorf("the next request got %d", code)
	}
}
