package connectivity

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// losing makes the replicas with the given one-letter names unable to reach the workers.
func (p Picture) losing(names string, workers ...fsm.JVMRoute) Picture {
	for _, name := range names {
		p[name-'a'].Unreachable = workers
	}
	return p
}

func (p Picture) witness(name string) Picture {
	p[name[0]-'a'].Witness = true
	return p
}

func TestPartitionNeedsEvidence(t *testing.T) {
	lost := func() Picture { return mesh("abc", "ac bc").silent("c") }
	refused := Link{To: "c", Age: minute, Refused: true}
	unchecked := lost().losing("a", "w1")
	unchecked[1].Unchecked = []fsm.JVMRoute{"w1"}
	reinstalled := lost().losing("ab", "w1")
	reinstalled[2].Name = reinstalled[1].Name
	for name, c := range map[string]struct {
		picture Picture
		want    string
	}{
		"a new replica has its name":        {reinstalled, ""},
		"only the worker is silent":         {mesh("abc", "").losing("abc", "w1"), ""},
		"only the replica is silent":        {lost(), ""},
		"both are silent":                   {lost().losing("ab", "w1"), "c"},
		"another worker is silent":          {lost().losing("ab", "w2"), ""},
		"one replica reaches the worker":    {lost().losing("a", "w1"), ""},
		"only a witness reaches the worker": {lost().losing("a", "w1").witness("b"), "c"},
		"one replica has not checked yet":   {unchecked, "c"},
		"the silent replica is a witness":   {lost().losing("ab", "w1").witness("c"), ""},
		"the replica has exited":            {lost().losing("ab", "w1").with("a", refused), ""},
		"another member reaches it":         {mesh("abc", "ac").silent("c"), "c"},
		"a firewall refuses connections":    {mesh("abc", "ac").silent("c").with("a", refused), "c"},
	} {
		if got := strings.Join(c.picture.Partitioned([]fsm.JVMRoute{"w1"}), " "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestSilenceCountsFromTheLastContactOfAnyMember(t *testing.T) {
	for want, p := range map[time.Duration]Picture{
		0:               mesh("abc", "ac"),
		2 * time.Second: mesh("abc", "ac").with("b", Link{To: "c", Age: 2000}),
		time.Minute:     mesh("abc", "ac").withoutLinks("b"),
		time.Hour:       mesh("abc", "").withoutLinks("a").withoutLinks("b"),
	} {
		if got := p.silent("c").SilentFor("c", time.Hour); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestUnaskedReplicasAreSilentAndMayServe(t *testing.T) {
	p := mesh("abcd", "").silent("c").silent("d").witness("d")
	if got := strings.Join(p.Unasked(), " "); got != "c" {
		t.Errorf("got %q, want c", got)
	}
}

func TestLongestSilenceSurvivesTheRestartOfOneReplica(t *testing.T) {
	for want, p := range map[time.Duration]Picture{
		0:               mesh("abc", "ac"),
		2 * time.Second: mesh("abc", "").withoutLinks("a").with("b", Link{To: "c", Age: 2000}),
		time.Minute:     mesh("abc", "ac").with("b", Link{To: "c", Age: 2000}),
	} {
		if got := p.silent("c").LongestSilence("c"); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
