package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func TestRepeatedPurgeIsNeverIdle(t *testing.T) {
	p := Purge{Host: "shop.example", Prefix: "/sale items/\xe9\n"}
	c := PurgeCommand(p)
	c.Reason = "new prices"
	s := mustAccept(t, raisedState(t, SchemaVersion), c)
	_, isIdle := Idle(s, c)
	next, result := Preview(s, c)
	if isIdle || next.Hash() == s.Hash() || !reflect.DeepEqual(next.Purges(), PurgeLog{2, []Purge{p, p}}) {
		t.Errorf("idle: %v, log: %+v", isIdle, next.Purges())
	}
	want := []Event{{Op: EventCachePurge, Alias: p.Host, Detail: "shop.example/sale%20items/%E9%0A " + quoteReason(c.Reason)}}
	if !reflect.DeepEqual(result.Events, want) {
		t.Errorf("got %+v, want %+v", result.Events, want)
	}
}

func TestPurgeLogKeepsTheLatestPurges(t *testing.T) {
	states := []*State{raisedState(t, SchemaVersion)}
	for i := range MaxRecentPurges + 2 {
		states = append(states, mustAccept(t, states[i], PurgeCommand(Purge{Prefix: "/" + strconv.Itoa(i+1)})))
	}
	for count, s := range states {
		log := s.Purges()
		if log.Count != uint64(count) || len(log.Recent) != min(count, MaxRecentPurges) || s.Hash() != s.HashFromNothing() {
			t.Fatalf("after %d purges, the count is %d, and %d are kept", count, log.Count, len(log.Recent))
		}
		for i, p := range log.Recent {
			if p.Prefix != "/"+strconv.Itoa(count-len(log.Recent)+i+1) {
				t.Fatalf("after %d purges, item %d is %s", count, i, p)
			}
		}
	}
	last := states[len(states)-1]
	var log PurgeLog
	allocations := testing.AllocsPerRun(10, func() { log = last.Purges() })
	if allocations != 0 || log.Count != MaxRecentPurges+2 {
		t.Errorf("%v allocations for the count %d", allocations, log.Count)
	}
}

func TestPurgesSurviveEncodingAndRenaming(t *testing.T) {
	entry := Entry{Schema: SchemaVersion, Commands: []Command{PurgeCommand(Purge{"a.test", "/a/b"}), PurgeCommand(Purge{"", "/\xe9"})}}
	encoded, err := EncodeEntry(entry)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := DecodeEntry(encoded)
	if err != nil {
		t.Fatal(err)
	}
	empty := raisedState(t, SchemaVersion)
	s := mustAccept(t, empty, decoded.Commands...)
	var snapshot bytes.Buffer
	err = s.WriteSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := ReadSnapshot(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(loaded.Purges(), PurgeLog{2, []Purge{{"a.test", "/a/b"}, {"", "/\xe9"}}}) {
		t.Errorf("the snapshot has %+v", loaded.Purges())
	}
	got := s.Renamed(reverseOrder).Purges()
	want := mustAccept(t, empty, entry.Renamed(reverseOrder).Commands...).Purges()
	if !reflect.DeepEqual(got, want) || got.Recent[0] != (Purge{"y.test", "/y/x"}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStoredPurgeLogMustBeConsistent(t *testing.T) {
	one := []Purge{{Prefix: "/"}}
	for _, log := range []PurgeLog{{}, {0, one}, {2, one}, {1, nil}} {
		var w canonical.Writer
		log.write(&w)
		err := New().readPurges(w.Buffer)
		if !errors.Is(err, canonical.ErrNotCanonical) {
			t.Errorf("%+v: got %v", log, err)
		}
	}
}

func TestPurgeValidation(t *testing.T) {
	s := raisedState(t, SchemaVersion)
	for p, isValid := range map[Purge]bool{
		{"", "/"}:                                   true,
		{strings.Repeat("a", MaxPurgeHost), "/"}:    true,
		{strings.Repeat("a", MaxPurgeHost+1), "/"}:  false,
		{"", strings.Repeat("/", MaxPurgePrefix)}:   true,
		{"", strings.Repeat("/", MaxPurgePrefix+1)}: false,
		{"a.test", ""}:                              false,
		{"a.test", "a"}:                             false,
		{"A.test", "/"}:                             false,
		{"a.test:80", "/"}:                          false,
		{"*.test", "/"}:                             false,
		{"a\nb", "/"}:                               false,
	} {
		_, result := Preview(s, PurgeCommand(p))
		if (result.Code == OK) != isValid {
			t.Errorf("%.40s: got %+v", p, result)
		}
	}
}

func TestCacheWaitsForItsSchemaVersion(t *testing.T) {
	settings := DefaultSettings()
	settings.Rules = []Rule{{Cache: Cache{Enabled: new(false)}}}
	before := raisedState(t, cacheSchema-1)
	for want, c := range map[string]Command{
		"purging the cache is new: ":     PurgeCommand(Purge{Prefix: "/"}),
		"shared.rules[0].cache is new: ": {Op: OpSettings, Settings: &settings},
	} {
		why := before.NotYet(&c)
		_, err := EncodeEntry(Entry{Schema: cacheSchema - 1, Commands: []Command{c}})
		_, result := Preview(before, c)
		if why != want+finalizeAdvice || err == nil || result.Code == OK {
			t.Errorf("%s: got %q, %v and %+v", c.Op, why, err, result)
		}
		mustAccept(t, raisedState(t, cacheSchema), c)
	}
}
