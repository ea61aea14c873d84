package fsm

import (
	"strings"
	"testing"
)

func TestNewHeaderPatternAwaitsSchema10(t *testing.T) {
	changes := HeaderChanges{Remove: []string{"Server", "X-B3-*"}}
	for _, rule := range []Rule{{RequestHeaders: changes}, {ResponseHeaders: changes}} {
		c := setRulesCommand(rule)
		why := raisedState(t, 9).NotYet(&c)
		if !strings.Contains(why, "X-B3-*") || !strings.HasSuffix(why, finalizeAdvice) {
			t.Errorf("in schema version 9: %q", why)
		}
		if why := raisedState(t, 10).NotYet(&c); why != "" {
			t.Errorf("in schema version 10: %s", why)
		}
	}
}

func TestHeaderPatternOfAnEarlierReleaseBlocksNoOtherChange(t *testing.T) {
	stored := Rule{RequestHeaders: HeaderChanges{Remove: []string{"X-B3-*"}}}
	s, result := Preview(raisedState(t, 9), setRulesCommand(stored))
	if result.Code != OK {
		t.Fatalf("the log entry is rejected: %s", result.Mess)
	}
	other := setRulesCommand(Rule{ResponseHeaders: HeaderChanges{Remove: []string{"Server"}}}, stored)
	if why := s.NotYet(&other); why != "" {
		t.Error(why)
	}
	added := setRulesCommand(stored, Rule{RequestHeaders: HeaderChanges{Remove: []string{"X-Debug-*"}}})
	if why := s.NotYet(&added); !strings.Contains(why, "rules[1]") {
		t.Errorf("another pattern: %q", why)
	}
}
