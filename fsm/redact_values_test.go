package fsm

import (
	"reflect"
	"testing"
)

// Archived hashes depend on the masks, so these results must never change.

func TestPatternTokensHaveTheirExactLength(t *testing.T) {
	for _, c := range []struct {
		token, rest string
		literal     bool
	}{
		{"a", "b", true}, {"&", "a", false}, {`\`, "", true}, {"(", "a", false},
		{"(?P<x>", "a", false}, {"(?", "", false}, {"{1,2}", "a", false}, {"{", "a}", true},
		{`\p{Greek}`, "a", false}, {`\P{L}`, "a", false}, {`\x{41}`, "a", false},
		{`\pL`, "a", false}, {`\PL`, "a", false}, {`\p`, "", false}, {`\x41`, "a", true}, {`\x4`, "", true},
		{`\&`, "a", false}, {`\a`, "{", false}, {`\z`, "", false}, {`\A`, "", false}, {`\Z`, "", false},
		{`\@`, "", true}, {`\[`, "", true}, {"\\`", "", true}, {`\{`, "", true},
		{"[ab]", "c]", false}, {"[^]a]", "]", false}, {`[\]]`, "]", false}, {"[[:^xdigit:]a]", "]", false},
		{"[[:a]", "b", false}, {"[ab", "", false}, {`[a\`, "", false}, {"[", "", false},
	} {
		if size, literal := scanPatternToken(c.token + c.rest); size != len(c.token) || literal != c.literal {
			t.Errorf("%q: got %d and %t, want %d and %t", c.token+c.rest, size, literal, len(c.token), c.literal)
		}
	}
}

func TestQueryPatternMasksLiteralsOfTwoOrMoreCharactersInSecrets(t *testing.T) {
	for pattern, want := range map[string]string{"key=a": "key=a", "key=ab": `key=\*`, "key=on": "key=on", "key=ab&q=cd": `key=\*&q=cd`} {
		if got := latestMasking.maskQueryPattern(pattern); got != want {
			t.Errorf("%s: got %s, want %s", pattern, got, want)
		}
	}
}

func TestValueWithOnlyReferencesHasNoOtherText(t *testing.T) {
	for value, want := range map[string]bool{
		"": true, "$0": true, "$9": true, "Bearer ${token}": true, "$scheme://$host": true,
		"$": false, "$$": false, "$0a": false, "$9a": false, "${a}b": false, "a$1": false,
	} {
		if hasOnlyReferences(value) != want {
			t.Errorf("%q: got %t", value, !want)
		}
	}
}

func TestURLMaskCoversTheUserInfoTheQueryAndTheFragment(t *testing.T) {
	for url, want := range map[string]string{
		"http://u@h":                "http://*@h",
		"http://@h":                 "http://@h",
		"http:///a@b":               "http:///a@b",
		"http://h/a@b":              "http://h/a@b",
		"/a?key=$1&q=2#token=x&r=3": "/a?key=*&q=2#token=*&r=3",
	} {
		if got := latestMasking.maskURL(url, false); got != want {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestRedirectKeepsReferencesOnlyIfTheRuleHasPatterns(t *testing.T) {
	for _, c := range []struct {
		rule Rule
		want string
	}{{Rule{}, "/?key=*"}, {Rule{PathRegex: "(a)"}, "/?key=$1"}, {Rule{When: []Condition{{Header: "A"}}}, "/?key=$1"}} {
		c.rule.To = "/?key=$1"
		latestMasking.maskRule(&c.rule)
		if c.rule.To != c.want {
			t.Errorf("got %s, want %s", c.rule.To, c.want)
		}
	}
}

func TestConditionMasksSecretsButKeepsNamedGroups(t *testing.T) {
	for _, c := range []struct{ given, want Condition }{
		{Condition{Field: "query", Equals: "key=abc&q=2"}, Condition{Field: "query", Equals: "key=*&q=2"}},
		{Condition{Field: "query", Regex: "^key=abc"}, Condition{Field: "query", Regex: `^key=\*`}},
		{Condition{Header: "X-Key", Regex: "(abc)"}, Condition{Header: "X-Key", Equals: "*"}},
		{Condition{Header: "X-Key", Regex: "(?P<k>.+)"}, Condition{Header: "X-Key", Regex: "(?P<k>.+)"}},
		{Condition{Header: "X-Key", Regex: "(?<k>.+)"}, Condition{Header: "X-Key", Regex: "(?<k>.+)"}},
	} {
		if got := c.given.Redacted(); got != c.want {
			t.Errorf("got %+v, want %+v", got, c.want)
		}
	}
}

func TestArchivedUpgradeOmitsSettingsWhoseMasksStay(t *testing.T) {
	for _, schema := range []uint16{redactionSchema - 1, redactionSchema} {
		e := Entry{Schema: schema, Time: 2, Commands: []Command{finalize}}
		if got := e.Archived(raisedState(t, schema)); !reflect.DeepEqual(got, e) {
			t.Errorf("schema %d: got %+v", schema, got)
		}
	}
}
