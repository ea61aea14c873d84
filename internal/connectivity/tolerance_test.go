package connectivity

import (
	"strings"
	"testing"
)

func TestSurvivesLossOf(t *testing.T) {
	for name, c := range map[string]struct {
		picture Picture
		failed  string
		want    bool
	}{
		"a minority":                          {mesh("abcde", ""), "a b", true},
		"a majority":                          {mesh("abcde", ""), "a b c", false},
		"another voter is down":               {mesh("abc", "ac bc").silent("c"), "a", false},
		"the others are separated":            {mesh("abc", "bc"), "a", false},
		"only the observer is apart":          {mesh("abc", "ac").silent("c"), "a", true},
		"a non-voter remains":                 {mesh("abcd", "").nonVoter("d"), "a b", false},
		"a non-voter fails":                   {mesh("abcd", "").nonVoter("d"), "a d", true},
		"no links are reported":               {mesh("ab", "").withoutLinks("a").withoutLinks("b"), "", true},
		"only silent voters reach each other": {mesh("abc", "ab ac").unresponsive("b").unresponsive("c"), "a", false},
	} {
		if got := c.picture.SurvivesLossOf(strings.Fields(c.failed)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestHasBrokenLink(t *testing.T) {
	p := mesh("abc", "").with("c", Link{To: "b", Age: minute})
	for id, want := range map[string]bool{"a": false, "b": true, "c": true, "no member": false} {
		if got := p.HasBrokenLink(id); got != want {
			t.Errorf("%s: got %t", id, got)
		}
	}
}

func TestCanElectWithout(t *testing.T) {
	p := mesh("abc", "ac bc").silent("c")
	for id, want := range map[string]bool{"a": false, "c": true} {
		if got := p.CanElectWithout(id); got != want {
			t.Errorf("%s: got %t", id, got)
		}
	}
}
