package rules

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/reason"
)

func TestFixedResponseDescribesItsBody(t *testing.T) {
	for want, rule := range map[string]fsm.Rule{
		"200 []": {},
		"204 []": {Status: 204, Body: "dropped"},
		"599 [Content-Type: text/plain; charset=utf-8]":                        {Status: 599, Body: "a"},
		"200 [Content-Type: application/json X-Content-Type-Options: nosniff]": {Status: 600, Body: "$query", ResponseHeaders: setting("content-type", " application/json")},
	} {
		rule.Action = "respond"
		f, _ := requestWithHeaders("/")
		var m Matched
		compile(rule).Match(f, &m)
		if got := fmt.Sprint(m.FixedResponse().Status, " ", m.FixedResponse().Headers); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestStoredBodyThatCouldHaveAScriptIsNotSent(t *testing.T) {
	f, _ := requestWithHeaders("/")
	if got := judge(compile(fsm.Rule{Action: "respond", Body: "<p>$query"}), f); got.Why != reason.Rejected || got.Status != 500 {
		t.Errorf("got %s with %d", got.Why, got.Status)
	}
}

func TestOtherRulesDoNotDescribeAFixedResponse(t *testing.T) {
	changes := func(value string, names ...string) (c fsm.HeaderChanges) {
		for _, name := range names {
			c.Set = append(c.Set, fsm.Header{Name: name, Value: value})
		}
		return c
	}
	for status, want := range map[int]string{200: "ETag: own|Cache-Control: other|A: other", 400: "ETag: own|A: other"} {
		s := compile(fsm.Rule{Action: "respond", Status: status, ResponseHeaders: changes("own", "ETag")},
			fsm.Rule{ResponseHeaders: changes("other", "Content-Type", "Content-Encoding", "Cache-Control", "A")})
		f, _ := requestWithHeaders("/")
		var m Matched
		s.Match(f, &m)
		m.DropForeignChanges()
		if got := headerText(&m, m.Response); got != want {
			t.Errorf("status %d: got %s, want %s", status, got, want)
		}
	}
}
