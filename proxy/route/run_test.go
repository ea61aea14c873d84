package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestRunsOfARolloutBelongToTheirVersions(t *testing.T) {
	w := startRollout(t, 2)
	tester := Decide(w.table, pathRequest("/shop", "beta=1"))
	customer := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w2"))
	other := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w3"))
	preview, old := tester.Run(), customer.Run()
	if !tester.IsOnNewVersion() || customer.IsOnNewVersion() || customer.SharesVersionWith(&preview) || !other.SharesVersionWith(&old) {
		t.Error("the versions are confused")
	}
	w.apply(t, appCommand(fsm.OpStop, "w1", "localhost", "/shop"))
	if preview.IsCurrent() || !old.IsCurrent() {
		t.Errorf("after a stop, the stopped run is current: %t, and the other: %t", preview.IsCurrent(), old.IsCurrent())
	}
}

func TestOnlyQuoratesCookiesAreItsOwn(t *testing.T) {
	p := Policy{Cookie: "JSESSIONID", OwnCookie: "ROUTEID", alternateCookie: "ROUTEID_ALT"}
	for pair, want := range map[string]bool{"ROUTEID=.a|.b": true, "ROUTEID_ALT=.a": true, "QUORATE_USED_1=2": true, "ROUTEID=session": false,
		"ROUTEID=.a,JSESSIONID=1": false, "JSESSIONID=.a": false, "=.a": false} {
		if got := p.IsOwnCookie(pair); got != want {
			t.Errorf("%s: got %t", pair, got)
		}
	}
}
