package hour

import (
	"testing"

	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestOnlyAServedPrimaryRequestEndsAStreak(t *testing.T) {
	for name, c := range map[string]struct {
		class outcome.Class
		kind  outcome.Kind
		want  uint32
	}{
		"page":        {outcome.Primary, outcome.Served, 0},
		"scanner":     {outcome.Primary, outcome.ClientError, 10},
		"style sheet": {outcome.Background, outcome.Served, 10},
		"exempt call": {outcome.Exempt, outcome.Served, 10},
	} {
		const steps = 10
		m := new(Meter)
		for step := 1; step <= steps; step++ {
			m.Add(outcome.WorkerError, 0, nil)
			m.AddInClass(c.class, c.kind, 0, nil)
			m.advance(step % windowSteps)
		}
		if got := m.applicationErrors(steps).Streak; got != c.want {
			t.Errorf("%s: the streak is %d, want %d", name, got, c.want)
		}
	}
}

func TestAbandonedRequestsNeitherExtendNorEndAStreak(t *testing.T) {
	m := new(Meter)
	for range 3 {
		m.Add(outcome.WorkerError, 0, nil)
		m.Add(outcome.Abandoned, 0, nil)
	}
	if got := m.applicationErrors(1).Streak; got != 3 {
		t.Errorf("the streak is %d, want 3", got)
	}
}
