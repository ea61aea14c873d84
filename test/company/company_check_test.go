//go:build check

package company

import "testing"

var exceptions = []exception{sharedWorkerCookie, absentDuringRelease, maintenanceOfOneName}

func TestCheckManyCompanies(t *testing.T) {
	if testing.Short() { // some exceptions are too rare for so few companies
		runScenarios(t, 200)
		return
	}
	counts := runScenarios(t, 20_000)
	for _, e := range exceptions {
		if counts["exception: "+string(e)] == 0 {
			t.Errorf("the exception %q never applies, so delete it", e)
		}
	}
}
