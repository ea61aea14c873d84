package hour

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestOnlyTheLatestDepartedWorkersAreKept(t *testing.T) {
	traffic := New(1, time.Now())
	for i := range minDepartedWorkers + 1 {
		traffic.Worker(strconv.Itoa(i)).Add(outcome.NoResponse, 0, 0)
		traffic.Leave(strconv.Itoa(i))
		traffic.appendStep(Step{}, 0)
	}
	if len(traffic.workers) != minDepartedWorkers || traffic.workers["0"] != nil {
		t.Errorf("%d workers are left; the first is among them: %t", len(traffic.workers), traffic.workers["0"] != nil)
	}
}
