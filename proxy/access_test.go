package proxy

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestRuleHeaderStaysOnTheHost(t *testing.T) {
	r := startRules(t, nil, fsm.Rule{PathRegex: "^/go/(.*)", Action: "redirect", To: "/",
		ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Location", "/$1")}})
	if got := r.get("/go//other.example/").Header.Get("Location"); got != "/other.example/" {
		t.Errorf("Location: %s", got)
	}
}
