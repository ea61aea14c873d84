package failuresource

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestFindNamesTheSourceOfMostFailures(t *testing.T) {
	const rest = `when: [{field: host, equals: "shop.example"}], judge: false}`
	for name, c := range map[string]struct {
		path, client  string // of the first n of ten requests; # stands for the request's number
		n             int
		finding, rule string
	}{
		"one path":        {"/shop/soap", "192.0.2.#", 6, "6 were for /shop/soap.", `{path: "/shop/soap", ` + rest},
		"only half":       {"/shop/soap", "198.51.100.1", 5, "", ""},
		"IDs in the path": {"/shop/poll/#/xhr", "192.0.2.#", 9, "paths below /shop/poll.", `{path_prefix: "/shop/poll", ` + rest},
		"encoded":         {"/shop/gr%C3%B6%C3%9Fe", "192.0.2.#", 9, "/shop/größe", `{path: "/shop/größe", ` + rest},
		"path and client": {"/shop/a", "198.51.100.1", 9, "/shop/a, and 9 came from 198.51.100.1.", `{path: "/shop/a", ` + rest},
		"one client":      {"/shop/#", "2001:db8::1", 9, "a proxy for all users", `{path_prefix: "/shop", clients: ["2001:db8::1/128"], ` + rest},
		"hostile text":    {"/shop/a/%22%1b${HOME}*", "192.0.2.#", 9, "paths below /shop/a.", `{path_prefix: "/shop/a", ` + rest},
		"truncated":       {"/shop/aaa…", "192.0.2.#", 9, "", ""},
		"invalid escape":  {"/shop/a/%zz", "192.0.2.#", 9, "paths below /shop/a.", `{path_prefix: "/shop/a", ` + rest},
	} {
		var failures []requestlog.Request
		for i := range 10 {
			path, client, number := "/shop/page#", "192.0.2.#", strings.NewReplacer("#", strconv.Itoa(i))
			if i < c.n {
				path, client = c.path, c.client
			}
			failures = append(failures, requestlog.Request{Host: "Shop.example:8080", Path: number.Replace(path), Client: number.Replace(client), Kind: outcome.WorkerError})
		}
		got := cmp.Or(Find(appid.ID{Path: "/shop"}, failures), new(Source))
		if got.Rule != c.rule || !strings.Contains(got.Finding, c.finding) {
			t.Errorf("%s: got %+v", name, got)
		}
		if _, err := config.LoadShared("a.yaml", []byte("shared: {rules: ["+got.Rule+"]}")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if other := Find(appid.ID{Host: "other.example", Path: "/shop"}, failures); other != nil {
			t.Errorf("%s: another site has %+v", name, other)
		}
	}
}

func TestNoRuleIsOfferedForFailuresThatCannotBeExpected(t *testing.T) {
	for _, kind := range []outcome.Kind{outcome.Hung, outcome.Vanished} {
		got := Find(appid.ID{Path: "/"}, slices.Repeat([]requestlog.Request{{Path: "/a", Kind: kind}}, 5))
		if got == nil || got.Rule != "" {
			t.Errorf("%s: got %+v", kind, got)
		}
	}
}

func TestRuleCoversEachRequestedHost(t *testing.T) {
	got := hostMatcher([]requestlog.Request{{Host: "www.a.example"}, {Host: "a.example"}, {Host: "'}]"}})
	if want := `when: [{field: host, regex: '^(a\.example|www\.a\.example)$'}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRuleListsOnlyTheMostFrequentHosts(t *testing.T) {
	var requests []requestlog.Request
	for host := range strings.FieldsSeq("a b c d e z z") {
		requests = append(requests, requestlog.Request{Host: host})
	}
	if got, want := hostMatcher(requests), `when: [{field: host, regex: '^(a|b|c|d|z)$'}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRuleOmitsMatchersThatTheRequestsDoNotShare(t *testing.T) {
	failures := slices.Repeat([]requestlog.Request{{Path: "*", Client: "192.0.2.1", Kind: outcome.WorkerError}}, 5)
	want := `{clients: ["192.0.2.1/32"], judge: false}`
	if got := Find(appid.ID{Path: "/"}, failures); got == nil || got.Rule != want {
		t.Errorf("got %+v, want %s", got, want)
	}
	if got := Find(appid.ID{Path: "/"}, failures[1:]); got != nil {
		t.Errorf("four failures have the source %+v", got)
	}
}

func TestQueryLooksFurtherBackForRareFailures(t *testing.T) {
	for _, c := range []struct {
		cause  outcome.Kind
		errors uint64
		want   string
	}{
		{outcome.WorkerError, 5, "context=%2Fshop&judged=true&limit=200&outcome=worker_error&since=1m0s"},
		{outcome.Vanished, 4, "context=%2Fshop&judged=true&limit=200&outcome=vanished&since=15m0s"},
		{outcome.NoWorker, 5, ""},
	} {
		if got := Query(appid.ID{Path: "/shop"}, c.cause, c.errors).Encode(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
