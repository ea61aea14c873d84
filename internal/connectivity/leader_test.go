package connectivity

import (
	"strings"
	"testing"
)

func (p Picture) nonVoter(name string) Picture {
	p[name[0]-'a'].Voter = false
	return p
}

func TestBetterLeaders(t *testing.T) {
	for name, c := range map[string]struct {
		picture Picture // a is the leader
		want    string
	}{
		"healthy":                          {mesh("abc", ""), ""},
		"a follower is down":               {mesh("abc", "ac bc").silent("c"), ""},
		"the followers are separated":      {mesh("abc", "bc"), ""},
		"the leader misses a follower":     {mesh("abc", "ac").silent("c"), "b"},
		"a follower misses the leader":     {mesh("abc", "").with("c", Link{To: "a", Age: minute}), "b"},
		"the leader's link is new":         {mesh("abc", "").with("a", Link{To: "c", Up: true}), ""},
		"the other voter reports no links": {mesh("abc", "ac").withoutLinks("b"), ""},
		"no voter is better":               {mesh("abcd", "ac bd"), ""},
		"the best comes first":             {mesh("abcde", "ad ae be"), "c b"},
		"a non-voter cannot lead":          {mesh("abc", "ac").nonVoter("b"), ""},
		"the leader misses a non-voter":    {mesh("abcd", "ad").nonVoter("d"), "b c"},
		"voters weigh more":                {mesh("abcde", "ad ae bc").nonVoter("d").nonVoter("e"), ""},
		"a one-way link is no connection":  {mesh("abcd", "ac").with("d", Link{To: "b", Age: minute}), ""},
		"a silent voter cannot lead":       {mesh("abc", "ac").unresponsive("b"), ""},
		"the best voter misses the leader": {mesh("abcde", "ab ac cd de").nonVoter("e").unresponsive("c"), "d"},
	} {
		if got := strings.Join(c.picture.BetterLeaders("a"), " "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// unresponsive is like silent, but keeps the replica's last report.
func (p Picture) unresponsive(name string) Picture {
	p[name[0]-'a'].Responds = false
	return p
}

func TestUnknownMemberHasNoBetterReplica(t *testing.T) {
	p := mesh("abc", "ac")
	if leaders, reaching := p.BetterLeaders("z"), p.ReachingMore("z", nil); leaders != nil || reaching != nil {
		t.Errorf("got %q and %q", leaders, reaching)
	}
}
