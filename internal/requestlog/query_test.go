package requestlog

import (
	"net/url"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestInFlightExcludesFiltersOfCompletedRequests(t *testing.T) {
	for text, isValid := range map[string]bool{"worker=w1": true, "top=count": false, "after=start": false, "status=200": false, "outcome=failed": false} {
		v, _ := url.ParseQuery("in_flight=true&" + text)
		if _, err := ParseQuery(v, "lb1", epoch); (err == nil) != isValid {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestApplicationIsSelectedBySiteOrRequestedHost(t *testing.T) {
	r := Request{Time: epoch, Context: "/", Site: "a.example", Host: "WWW.example"}
	for selector, want := range map[string]bool{"/": true, "a.example/": true, "www.example/": true, "b.example/": false, "a.example/shop": false} {
		if got := mustParse(t, "context="+selector, epoch).Matches(&r); got != want {
			t.Errorf("%s: got %t", selector, got)
		}
	}
}

func TestOutcomesLimitTheClassesToSearch(t *testing.T) {
	for text, want := range map[string][]class{
		"outcome=incomplete":             {failed, excused},
		"outcome=failed":                 {slow, failed, excused},
		"outcome=incomplete,maintenance": {succeeded, refused, slow, failed, excused},
		"outcome=failed&judged=true":     {slow, failed},
		"slower=1m":                      {slow, failed, excused},
	} {
		var got []class
		for c := range classes {
			if mustParse(t, text, epoch).canMatch(c) {
				got = append(got, c)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestMergeAcceptsEmptyAndUnfilteredResultsWithoutOutcomes(t *testing.T) {
	for text, part := range map[string]Result{"outcome=failed": {}, "": {Matched: 1, Requests: []Request{{ID: "1"}}}} {
		if got := Merge(mustParse(t, text, epoch), "", []Result{part}); got.Missing != nil || got.Matched != part.Matched {
			t.Errorf("%q: got %+v", text, got)
		}
	}
}

func TestAnyHostOfADeclaredSiteSelectsAllItsRequests(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"shop.example", "www.shop.example"}, Path: "/", Balancer: "shop"}}
	q := Query{application: appid.Parse("www.shop.example/")}
	q.ResolveSite(fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Settings: &settings}}))
	for host, want := range map[string]bool{"shop.example": true, "other.example": false} {
		if got := q.selectsApplicationOf(&Request{Context: "/", Site: host, Host: host}); got != want {
			t.Errorf("%s: got %t", host, got)
		}
	}
}
