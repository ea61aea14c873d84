package local

import (
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/problem"
)

func TestUnavailableApplicationIsFoundInTheStatus(t *testing.T) {
	const unavailable = problem.NoUsableWorker
	for name, c := range map[string]struct {
		problem admin.Problem
		listed  []string
		want    bool
	}{
		"the text omits it":   {admin.Problem{Code: unavailable, Context: "/a", Detail: "/a, /b, /c and 1 more"}, []string{"/a", "/b", "/c", "/solo"}, true},
		"the text has a host": {admin.Problem{Code: unavailable, Context: "/a", Detail: "a.test/a, a.test/solo"}, []string{"/a", "/solo"}, true},
		"another application": {admin.Problem{Code: unavailable, Context: "/a", Detail: "/a"}, []string{"/a"}, false},
		"another problem":     {admin.Problem{Code: problem.FewWorkers, Context: "/solo"}, []string{"/solo"}, false},
	} {
		var sums admin.WorkerSums
		for _, path := range c.listed {
			sums.Unavailable = append(sums.Unavailable, admin.Unavailable{Context: path})
		}
		if got := isReportedUnavailable([]admin.Problem{c.problem}, &sums, "/solo"); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
