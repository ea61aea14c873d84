package mcmp

import "testing"

func TestDecideStatus(t *testing.T) {
	same, other := stateAfter(t, configA, enableShop).Node("w1"), stateAfter(t, configA).Node("w1")
	rival := stateAfter(t, configB).Node("w1")
	confirmed, unconfirmed := believe(same), believe(same)
	unconfirmed.unconfirmed = true
	for name, c := range map[string]struct {
		facts statusFacts
		want  statusDecision
	}{
		"changed by a script":  {statusFacts{state: stateStored, belief: confirmed, hasQuorum: true, holder: other}, acceptStatus},
		"justified doubt":      {statusFacts{state: stateStored, belief: confirmed, isDoubted: true, holder: other}, startRequest},
		"unjustified doubt":    {statusFacts{state: stateStored, belief: confirmed, isDoubted: true, holder: same}, acceptStatus},
		"the log agrees":       {statusFacts{state: stateLocal, belief: unconfirmed, hasQuorum: true, holder: same}, acceptStatus},
		"the log differs":      {statusFacts{state: stateLocal, belief: unconfirmed, hasQuorum: true, holder: other}, startRequest},
		"no quorum":            {statusFacts{state: stateLocal, belief: unconfirmed, holder: other}, acceptStatus},
		"seeking the majority": {statusFacts{state: stateLocal, belief: unconfirmed, holder: same, seeksMajority: true}, startRequest},
		"left to checkSender":  {statusFacts{state: stateLocal, belief: unconfirmed, hasQuorum: true, holder: rival}, acceptStatus},
		"waiting for a CONFIG": {statusFacts{state: stateRequested, belief: confirmed, hasQuorum: true, holder: same}, repeatRequest},
	} {
		if got := decideStatus(c.facts); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDecideReview(t *testing.T) {
	for facts, want := range map[reviewFacts]reviewDecision{
		{state: stateLocal}: endRecord,
		{state: stateLocal, isMisinformed: true, isOutranked: true}: endRecord,
		{state: stateRequested, isMisinformed: true}:                endRecord,
		{state: stateLocal, isMisinformed: true}:                    requestThroughLog,
		{state: stateLocal, isMisinformed: true, hasShutDown: true}: storeShutdown,
	} {
		if got := decideReview(facts); got != want {
			t.Errorf("%+v: got %q, want %q", facts, got, want)
		}
	}
}
