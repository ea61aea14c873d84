package deploy

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestWorkerMustStayReadyToSettle(t *testing.T) {
	ready, unready := api.Readiness{Ready: true}, api.Readiness{}
	for name, c := range map[string]struct {
		responses []any // one every 500 ms
		want      time.Duration
	}{
		"ready from the start":      {[]any{ready}, 3 * time.Second},
		"a relapse":                 {[]any{ready, unready, ready}, 4 * time.Second},
		"ready just before timeout": {[]any{unready, unready, unready, ready}, 4500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, _ := clitest.Stubs{clitest.On(api.GetWorkerReadiness, c.responses...)}.Connect()
			wait := readinessWait{g: g, settle: 3 * time.Second, timeout: 2 * time.Second}
			began := time.Now()
			err := wait.run(t.Context(), []string{"w1"}, func(string, *api.Readiness, []byte) error { return nil })
			if took := time.Since(began); err != nil || took != c.want {
				t.Errorf("%s: got %v after %s, want success after %s", name, err, took, c.want)
			}
		})
	}
}
