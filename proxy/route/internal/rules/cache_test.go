package rules

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

func TestCacheIdentityChangesOnlyWithTheMatchingRules(t *testing.T) {
	var previous Set
	identityWith := func(list ...fsm.Rule) string {
		previous = Compile(&fsm.Settings{Rules: list}, previous.List)
		var m Matched
		previous.Match(&Request{Path: urlpath.FromDecoded("/shop")}, &m)
		if m.Cache() == nil {
			t.Fatal("the rule does not enable the cache")
		}
		return string(m.AppendIdentity(nil))
	}
	rule := fsm.Rule{PathPrefix: "/shop", Cache: fsm.Cache{Enabled: new(true)}}
	first := identityWith(rule)
	if identityWith(fsm.Rule{PathPrefix: "/blog", Log: new(false)}, rule) != first {
		t.Error("an unrelated rule has changed the identity")
	}
	rule.Cache.TTL = 1000
	if identityWith(rule) == first {
		t.Error("a changed rule has kept its identity")
	}
}
