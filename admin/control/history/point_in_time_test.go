package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 11, 24, 14, 30, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"0":                         "0",
		"812":                       "812",
		"-10m":                      "2026-11-24T14:20:00Z",
		"10m":                       "2026-11-24T14:20:00Z",
		"7d":                        "2026-11-17T14:30:00Z",
		"-1h30m":                    "2026-11-24T13:00:00Z",
		"-7d":                       "2026-11-17T14:30:00Z",
		"14:05":                     "2026-11-24T14:05:00Z",
		"14:30:00":                  "2026-11-24T14:30:00Z",
		"14:31":                     "2026-11-23T14:31:00Z",
		"21:09:40":                  "2026-11-23T21:09:40Z",
		"14:05+01:00":               "2026-11-24T13:05:00Z",
		"14:31:30Z":                 "2026-11-23T14:31:30Z",
		"01:00+14:00":               "2026-11-24T11:00:00Z",
		"23:00-10:00":               "2026-11-24T09:00:00Z",
		"2026-11-20 08:00+01:00":    "2026-11-20T07:00:00Z",
		"2026-11-20":                "2026-11-20T00:00:00Z",
		"2026-11-20 08:00":          "2026-11-20T08:00:00Z",
		"2026-11-20T08:00:01.5Z":    "2026-11-20T08:00:01.5Z",
		"2026-11-20T08:00:00+01:00": "2026-11-20T07:00:00Z",
	} {
		m, err := ParseMoment(text, now)
		if err != nil || m.String() != want {
			t.Errorf("%s: %s, %v; want %s", text, m, err, want)
		}
	}
	for _, text := range []string{"", "-", "-d", "--1h", "+1h", "-+1h", "yesterday", "25:00", "-5", "1.5", "99999999999999999999"} {
		if m, err := ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), "14:05") {
			t.Errorf("%q: %s, %v; want an error that says what is possible", text, m, err)
		}
	}
}

func TestMomentBefore(t *testing.T) {
	now := time.Date(2026, 11, 24, 14, 30, 0, 0, time.UTC)
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"7", "8", true}, {"8", "8", false}, {"9", "8", false},
		{"14:05", "14:06", true}, {"14:05", "14:05", false}, {"14:06", "14:05", false},
		{"2026-11-24T14:05:00Z", "2026-11-24T14:05:00.5Z", false}, // a whole-second time covers the entire second
		{"7", "14:05", false}, {"14:05", "7", false},
	} {
		a, errA := ParseMoment(c.a, now)
		b, errB := ParseMoment(c.b, now)
		if errA != nil || errB != nil || a.Before(b) != c.want {
			t.Errorf("%s before %s: %t, %v, %v", c.a, c.b, a.Before(b), errA, errB)
		}
	}
}

// Querying a time yields a warning if the clock was wrong at that time, or if entries were wrongly
// stamped with that time. Querying an index never does.
func TestMisdatedTimesHaveWarnings(t *testing.T) {
	p := historytest.New(t)
	for i, clock := range []string{"12:00:00", "14:00:10", "14:00:11", "12:01:00", "12:02:00"} {
		p.Add(uint64(i+2), clock, historytest.Config("w1", "", fmt.Sprintf("ajp://10.0.1.21:%d", 8000+i)))
	}
	a, err := archive.OpenReader(p.Close())
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"2026-11-24 12:00:30": "entries 3 to 4 may have incorrect timestamps (clock set back by 1h59m11s)",
		"2026-11-24 14:00:10": "entries 3 to 4 may have incorrect timestamps (clock set back by 1h59m11s)",
		"2026-11-24 11:59:00": "", "2026-11-24 12:01:30": "", "2026-11-24 13:00": "", "2026-11-24 15:00": "", "3": "",
	} {
		m, err := ParseMoment(text, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := m.Doubts(a); err != nil || strings.Join(got, "; ") != want {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestMomentCoversItsSecondOrTheTimeOfItsEntry(t *testing.T) {
	entries, at := openArchive(t, historytest.Sample(t)), historytest.At
	for _, c := range []struct {
		moment     Moment
		start, end time.Time
	}{
		{Moment{Time: at("21:00:00")}, at("21:00:00"), at("21:00:00.999")},
		{Moment{Index: 1}, time.Time{}, time.UnixMilli(1)},
		{Moment{Index: 8400}, at("21:04:12"), at("21:04:12")},
		{Moment{Index: 9000}, at("21:09:40"), at("21:09:40")},
	} {
		if start, end := c.moment.StartIn(entries), c.moment.EndIn(entries); !start.Equal(c.start) || !end.Equal(c.end) {
			t.Errorf("%s: %v to %v, want %v to %v", c.moment, start, end, c.start, c.end)
		}
	}
}
