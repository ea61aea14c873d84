package hour

import (
	"strconv"
	"testing"
	"time"
)

func TestOnlyTheLatestDepartedWorkersAreKept(t *testing.T) {
	traffic := New(1, time.Now())
	for i := range minDepartedWorkers + 1 {
		traffic.Worker(strconv.Itoa(i)).Failed()
		traffic.Leave(strconv.Itoa(i))
		traffic.appendStep(Step{}, 0)
	}
	if len(traffic.workers) != minDepartedWorkers || traffic.workers["0"] != nil {
		t.Errorf("%d workers are left; the first is among them: %t", len(traffic.workers), traffic.workers["0"] != nil)
	}
}
