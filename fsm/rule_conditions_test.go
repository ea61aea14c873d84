package fsm

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

func patternRule() Rule {
	return Rule{
		Hosts: []string{"shop.*"}, HostPatterns: true, PathRegex: "^/shop/(.*)", RewritePath: "/shop2/$1", RewriteQuery: new("shop=1"),
		When: []Condition{{Header: "X-Shop", Equals: "shop"}, {Cookie: "shop", Not: true}, {Query: "shop", Regex: "shop"}, {Field: "host", Regex: "shop"}},
	}
}

func TestPatternKeysRequireSchema4(t *testing.T) {
	for key, r := range map[string]Rule{
		"hosts pattern": {Hosts: []string{"www.*"}, HostPatterns: true},
		"path_regex":    {PathRegex: "a"},
		"when":          {When: []Condition{{Cookie: "a"}}},
		"rewrite_path":  {RewritePath: "/a"},
		"rewrite_query": {RewriteQuery: new("")},
	} {
		r.Action = "route"
		if got := checkRules([]Rule{r}, 3); !strings.Contains(got, "rules[0]."+key+" is new") {
			t.Errorf("%s in schema 3: %q", key, got)
		}
		entry := Entry{Schema: 4, Commands: []Command{setRulesCommand(r)}}
		encoded, _ := EncodeEntry(entry)
		if decoded, err := DecodeEntry(encoded); err != nil || !reflect.DeepEqual(decoded.Commands[0].Settings.Rules[0], r) {
			t.Errorf("%s changes when it is encoded and decoded: %v", key, err)
		}
	}
}

func TestPatternsArePseudonymized(t *testing.T) {
	entry := Entry{Schema: 4, Commands: []Command{setRulesCommand(patternRule())}}.Renamed(func(kind, old string) string {
		if old == "" {
			return ""
		}
		return kind + "1"
	})
	if _, results := mustApply(t, stateWithSchema(t, 4), entry); results[0].Code != OK {
		t.Fatal(results[0].Mess)
	}
	if encoded, err := EncodeEntry(entry); err != nil || bytes.Contains(bytes.ToLower(encoded), []byte("shop")) {
		t.Errorf("the entry contains a name (%v): %q", err, encoded)
	}
}

func TestSecretsInConditionsAreRedacted(t *testing.T) {
	r := patternRule()
	r.When = append(r.When, Condition{Header: "X-Api-Key", Equals: "hunter2"}, Condition{Query: "token", Regex: "^hunter2$"})
	entry := Entry{Schema: 4, Commands: []Command{setRulesCommand(r)}}
	state, _ := mustApply(t, stateWithSchema(t, 4), entry)
	redacted, _ := mustApply(t, stateWithSchema(t, 4), OrdinaryValues.Entry(entry))
	if state.Redacted().Hash() != redacted.Hash() {
		t.Error("the redacted entry does not result in the redacted state")
	}
	want := append(patternRule().When, Condition{Header: "X-Api-Key", Equals: "*"}, Condition{Query: "token", Equals: "*"})
	if got := redacted.Settings().Rules[0].When; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestRegisteredBalancerAwaitsSchema8(t *testing.T) {
	rule := Rule{When: []Condition{{Field: "registered_balancer"}}, Action: "route"}
	c, state := setRulesCommand(rule), New()
	state.cluster.value.Schema = 7
	if why := checkRules([]Rule{rule}, 7); !strings.Contains(why, "rules[0].when with registered_balancer") || state.NotYet(&c) == "" {
		t.Errorf("in schema version 7: %q, NotYet %q", why, state.NotYet(&c))
	}
	state.cluster.value.Schema = 8
	if why := state.NotYet(&c) + checkRules([]Rule{rule}, 8); why != "" {
		t.Errorf("in schema version 8: %s", why)
	}
}
