package fsm

import (
	"strings"
	"testing"
)

func TestResponsesAndReferencesAwaitSchema10(t *testing.T) {
	value := func(text string) []Header { return []Header{{"X-A", text}} }
	for want, rule := range map[string]Rule{
		"action respond":       {Action: "respond"},
		"body":                 {Action: "reject", Body: "a"},
		"precompressed":        {Action: "files", Root: "/srv", Precompressed: true},
		"log":                  {Log: new(false)},
		"auth.request_headers": {Auth: Auth{Type: "forward", RequestHeaders: value("a")}},
		"value":                {RequestHeaders: HeaderChanges{Set: value("a$1")}},
		"value of":             {RequestHeaders: HeaderChanges{Add: value("$$$request_uri")}},
		"value of X":           {ResponseHeaders: HeaderChanges{Set: value("${origin}")}},
		"value of X-":          {ResponseHeaders: HeaderChanges{Add: value("$host $query")}},
		"value of X-A":         {AJPAttributes: value("$client_subject")},
	} {
		c := setRulesCommand(rule)
		why := raisedState(t, 9).NotYet(&c)
		if !strings.Contains(why, "rules[0]."+want) || !strings.HasSuffix(why, finalizeAdvice) {
			t.Errorf("%s in schema version 9: %q", want, why)
		}
		s := raisedState(t, 10)
		if _, result := Preview(s, c); s.NotYet(&c) != "" || result.Code != OK {
			t.Errorf("%s in schema version 10: %s%s", want, s.NotYet(&c), result.Mess)
		}
	}
	earlier := setRulesCommand(Rule{RequestHeaders: HeaderChanges{Set: value("$$1 $${a} {b} $host $client_ip $request_id")}})
	if why := raisedState(t, 9).NotYet(&earlier); why != "" {
		t.Errorf("a value of the earlier releases: %s", why)
	}
}

func TestEarlierSchemaVersionRefusesRespondAsAnUnknownAction(t *testing.T) {
	if got := checkRules([]Rule{{Action: "respond"}}, 9); got != badAction {
		t.Errorf("got %q", got)
	}
}

func TestBodyAndHeadersForAuthenticationAreMasked(t *testing.T) {
	rule := Rule{Body: "text", Auth: Auth{RequestHeaders: []Header{{"X-Key", "a"}, {"X-Site", "b"}, {"X-Uri", "$request_uri"}}}}
	for d, want := range map[Disclosure]string{NoValues: "* * * $request_uri", OrdinaryValues: "text * b $request_uri"} {
		shown := d.Rule(&rule)
		got := shown.Body
		for _, h := range shown.Auth.RequestHeaders {
			got += " " + h.Value
		}
		if got != want {
			t.Errorf("disclosure %d: got %q, want %q", d, got, want)
		}
	}
}
