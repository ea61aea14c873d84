package cmdutil

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history"
)

func TestTimeWithoutOffsetIsExplained(t *testing.T) {
	now, berlin := time.Date(2026, 12, 25, 18, 50, 0, 0, time.UTC), time.FixedZone("CET", 3600)
	note := func(value string, zone *time.Location) string {
		m, err := history.ParseMoment(value, now)
		if err != nil {
			t.Fatal(err)
		}
		return utcNote(value, m, now, zone)
	}
	for value, want := range map[string]string{
		"19:49":            "quorate: 19:49 is interpreted as 2026-12-24 19:49:00 UTC (2026-12-24 20:49:00 CET).\n  For local time, write 19:49+01:00\n",
		"2026-12-20":       "write 2026-12-20T00:00+01:00\n",
		"2026-12-20 10:00": "write '2026-12-20 10:00+01:00'\n",
	} {
		if got := note(value, berlin); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %q, want %q", value, got, want)
		}
	}
	for _, value := range []string{"812", "10m", "now", "19:49+01:00", "19:49Z"} {
		if got := note(value, berlin); got != "" {
			t.Errorf("%s is unambiguous: %s", value, got)
		}
	}
	if got := note("19:49", time.UTC); got != "" {
		t.Errorf("local time is UTC: %s", got)
	}
}
