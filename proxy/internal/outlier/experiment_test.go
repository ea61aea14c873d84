package outlier

import "testing"

// selectsWorker is a random number that assigns a session to the worker, whatever the odds.
const selectsWorker = 0

func TestEjectedWorkerReceivesNoSessionBeforeItsTrial(t *testing.T) {
	x := &Experiment{phase: phaseEjected}
	if g, toWorker := x.Assign(selectsWorker); g != nil || toWorker {
		t.Errorf("the session has a group: %t; it reaches the worker: %t", g != nil, toWorker)
	}
}

func TestTrialSendsOneRequestAtATime(t *testing.T) {
	x := &Experiment{phase: phaseTrial}
	first, toWorker := x.Assign(selectsWorker)
	if !toWorker {
		t.Fatal("the first session does not reach the worker")
	}
	first.Start()
	if g, toWorker := x.Assign(selectsWorker); g != nil || toWorker {
		t.Error("a session is assigned while the first one waits for its response")
	}
	first.Finish(false)
	if _, toWorker := x.Assign(selectsWorker); !toWorker {
		t.Error("no session reaches the worker after the first one has succeeded")
	}
}
