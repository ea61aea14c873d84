package migrate_test

import (
	"testing"

	"github.com/quorate/quorate/internal/testutil/migratetest"
)

func TestUnconvertedWildFlyFilterClosesMCMPOnlyIfItCoversTheRoot(t *testing.T) {
	for prefix, want := range map[string]string{
		"/":      "127.0.0.0/8\n::1/128",
		"/admin": "0.0.0.0/0\n::/0",
	} {
		r := convertStandalone(t,
			`<filter-ref name="lb"/>`, `<filter-ref name="guard" predicate="path-prefix('`+prefix+`')"/><filter-ref name="lb" priority="2"/>`,
			"<filters>", `<filters><filter name="guard" class-name="example.Guard" module="example"/>`)
		if got := migratetest.ListItems(t, r, "mcmp.allowed_cidrs"); got != want {
			t.Errorf("with a filter on %s, workers can register from %q, want %q", prefix, got, want)
		}
	}
}
