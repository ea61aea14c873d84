package local

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

func TestSettingsAreForcedOnlyWithDeclaredSites(t *testing.T) {
	for name, want := range map[string]bool{feature.Rules: false, feature.DeclaredSites: true} {
		settings := feature.Set{name}.Settings(rand.New(rand.NewPCG(1, 1)), 3, nil)
		target := settingsOrder(settings).request.Target
		if strings.Contains(target, "force") != want {
			t.Errorf("%s: the request is %s, want forced = %t", name, target, want)
		}
	}
}
