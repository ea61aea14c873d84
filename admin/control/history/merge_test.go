package history

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestObservationOfASlowClockFollowsTheAppliedEntry(t *testing.T) {
	p := historytest.New(t)
	p.Add(1, "20:00:00", historytest.Config("w1", "", "http://10.0.0.1:80"))
	p.Add(2, "20:00:10", historytest.Load("w1", 90))
	p.Add(3, "20:00:20", historytest.Load("w1", 80))
	entries, err := archive.OpenReader(p.Close())
	if err != nil {
		t.Fatal(err)
	}
	observations := []api.Event{
		{Op: "LOST", Index: 1, Time: historytest.At("20:00:08")},
		{Op: "BACK", Index: 2, Time: historytest.At("20:00:09")},
		{Op: "LEADER", Index: 2, Time: historytest.At("20:00:21")},
	}
	var order []string
	for item, err := range Merge(entries.Records(1, 0), slices.Values(observations)) {
		switch {
		case err != nil:
			t.Fatal(err)
		case item.Observation != nil:
			order = append(order, item.Observation.Op)
		default:
			order = append(order, fmt.Sprint(item.Record.Index))
		}
	}
	if got, want := strings.Join(order, " "), "1 LOST 2 BACK 3 LEADER"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestMergePassesOnErrorsAndStopsAnywhere(t *testing.T) {
	record := archive.Record{Index: 2, Entry: fsm.Entry{Time: 2000}}
	entries := func(yield func(archive.Record, error) bool) {
		if yield(record, io.ErrUnexpectedEOF) {
			yield(record, nil)
		}
	}
	observations := []api.Event{{Index: 1}, {Index: 2}, {Index: 3}}
	type result struct {
		isObservation bool
		err           error
	}
	want := []result{{false, io.ErrUnexpectedEOF}, {true, nil}, {false, nil}, {true, nil}}
	for last := range want {
		var got []result
		for item, err := range Merge(entries, slices.Values(observations)) {
			got = append(got, result{item.Observation != nil, err})
			if len(got) > last {
				break
			}
		}
		wantEqual(t, "items", got, want[:last+1])
	}
}
