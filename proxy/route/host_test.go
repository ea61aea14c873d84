package route

import (
	"strings"
	"testing"
)

// A host with thousands of dots does not cause one lookup per dot.
func TestOverlongHostSkipsWildcardLookup(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "*.example", 100, "/")
	for host, want := range map[string]bool{
		strings.Repeat("a.", 120) + "example":  true,
		strings.Repeat("a.", 4000) + "example": false,
	} {
		if _, known := w.table.aliasForHost(host); known != want {
			t.Errorf("a host of %d bytes: %t", len(host), known)
		}
	}
}
