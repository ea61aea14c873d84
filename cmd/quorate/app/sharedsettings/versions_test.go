package sharedsettings

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

func TestRecentStartsAgainAfterAJump(t *testing.T) {
	var recent Recent
	if settings, since := recent.Oldest(); settings != nil || since != 0 {
		t.Errorf("knows %+v since %d before the first entry", settings, since)
	}
	state := fsm.New()
	for index := range uint64(2 * maxRecentSettings) { // unchanged settings displace no version
		recent.Note(raftnode.Applied{Index: 5 + index, State: state}, false)
	}
	if settings, since := recent.Oldest(); settings == nil || since != 5 {
		t.Errorf("knows %+v since %d, want 5", settings, since)
	}
	recent.Note(raftnode.Applied{Index: 90, State: state}, true)
	if _, since := recent.Oldest(); since != 90 || recent.At(89) != nil {
		t.Errorf("knows the settings since %d after a jump to 90", since)
	}
}

func TestVersionWithoutAnEntryIsUnknown(t *testing.T) {
	if got := new(settingsVersion).settings(); got != nil {
		t.Errorf("got %+v", got)
	}
}

func TestEntryIsSummarizedByItsChangesToSharedSettings(t *testing.T) {
	set, drop := admin.Event{Op: fsm.EventConfig, Route: "a"}, admin.Event{Op: fsm.EventDrop, Route: "a"}
	for name, c := range map[string]struct {
		source      string
		events      []admin.Event
		summary     string
		mayBeStatic bool
	}{
		"formation":    {"system", []admin.Event{set, {Op: fsm.EventForm}}, "cluster formed", false},
		"settings":     {"cli:ann", []admin.Event{set, {Op: fsm.EventSettings, Detail: `rules ("move")`}}, "rules, worker a set", false},
		"new worker":   {"console:ann", []admin.Event{set}, "worker a set", true},
		"moved worker": {"api", []admin.Event{drop, set}, "worker a set", true},
		"removal":      {"manager", []admin.Event{drop}, "worker a removed", true},
		"no operator":  {"10.0.0.1", []admin.Event{set, drop}, "", true},
		"refused":      {"cli:ann", []admin.Event{{Op: fsm.EventSettings, Detail: "rules", Refused: true}}, "", true},
		"other event":  {"cli:ann", []admin.Event{{Op: "hold", Route: "a"}}, "", true},
	} {
		want := admin.SettingsEntry{Index: 7, Time: time.Unix(100, 0), Source: c.source, Reason: "move", Summary: c.summary}
		for i := range c.events {
			e := &c.events[i]
			e.Index, e.Time, e.Source, e.Reason = want.Index, want.Time, want.Source, want.Reason
		}
		if c.summary == "" {
			want = admin.SettingsEntry{}
		}
		if got, mayBeStatic := DescribeEntry(c.events); !reflect.DeepEqual(got, want) || mayBeStatic != c.mayBeStatic {
			t.Errorf("%s: got %+v, %t; want %+v, %t", name, got, mayBeStatic, want, c.mayBeStatic)
		}
	}
}
