package compare

import (
	"testing"

	"github.com/quorate/quorate/config/migrate"
)

func TestUsesModClusterAcceptsBothSpellings(t *testing.T) {
	for directive, want := range map[string]bool{"EnableMCMPReceive": true, "EnableMCPMReceive": true, "ProxyPass": false} {
		if got := UsesModCluster([]migrate.Item{{Directive: directive, Kind: migrate.Converted}}); got != want {
			t.Errorf("%s: got %t, want %t", directive, got, want)
		}
	}
}
