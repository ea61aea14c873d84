package local

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
)

func TestUnavailableApplicationIsFoundInTheStatus(t *testing.T) {
	const unavailable = problem.NoUsableWorker
	for name, c := range map[string]struct {
		problem api.Problem
		listed  []string
		want    bool
	}{
		"the text omits it":   {api.Problem{Code: unavailable, Context: "/a", Detail: "/a, /b, /c and 1 more"}, []string{"/a", "/b", "/c", "/solo"}, true},
		"the text has a host": {api.Problem{Code: unavailable, Context: "/a", Detail: "a.test/a, a.test/solo"}, []string{"/a", "/solo"}, true},
		"another application": {api.Problem{Code: unavailable, Context: "/a", Detail: "/a"}, []string{"/a"}, false},
		"another problem":     {api.Problem{Code: problem.FewWorkers, Context: "/solo"}, []string{"/solo"}, false},
	} {
		var sums api.WorkerSums
		for _, path := range c.listed {
			sums.Unavailable = append(sums.Unavailable, api.Unavailable{Context: path})
		}
		if got := isReportedUnavailable([]api.Problem{c.problem}, &sums, "/solo"); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
