package sharedsettings

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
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
	set, drop := api.Event{Op: fsm.EventConfig, Route: "a"}, api.Event{Op: fsm.EventDrop, Route: "a"}
	for name, c := range map[string]struct {
		source      string
		events      []api.Event
		summary     string
		mayBeStatic bool
	}{
		"formation":    {"system", []api.Event{set, {Op: fsm.EventForm}}, "cluster formed", false},
		"settings":     {"cli:ann", []api.Event{set, {Op: fsm.EventSettings, Detail: `rules ("move")`}}, "rules, worker a set", false},
		"new worker":   {"console:ann", []api.Event{set}, "worker a set", true},
		"moved worker": {"api", []api.Event{drop, set}, "worker a set", true},
		"removal":      {"manager", []api.Event{drop}, "worker a removed", true},
		"no operator":  {"10.0.0.1", []api.Event{set, drop}, "", true},
		"refused":      {"cli:ann", []api.Event{{Op: fsm.EventSettings, Detail: "rules", Refused: true}}, "", true},
		"other event":  {"cli:ann", []api.Event{{Op: "hold", Route: "a"}}, "", true},
	} {
		want := api.SettingsEntry{Index: 7, Time: time.Unix(100, 0), Source: c.source, Reason: "move", Summary: c.summary}
		for i := range c.events {
			e := &c.events[i]
			e.Index, e.Time, e.Source, e.Reason = want.Index, want.Time, want.Source, want.Reason
		}
		if c.summary == "" {
			want = api.SettingsEntry{}
		}
		if got, mayBeStatic := DescribeEntry(c.events); !reflect.DeepEqual(got, want) || mayBeStatic != c.mayBeStatic {
			t.Errorf("%s: got %+v, %t; want %+v, %t", name, got, mayBeStatic, want, c.mayBeStatic)
		}
	}
}
