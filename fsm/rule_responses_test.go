package fsm

import (
	"testing"
)

func TestResponsesAwaitSchema10(t *testing.T) {
	value := func(text string) []Header { return []Header{{"X-A", text}} }
	for name, rule := range map[string]Rule{
		"action respond":       {Action: "respond"},
		"body":                 {Action: "reject", Body: "a"},
		"precompressed":        {Action: "files", Root: "/srv", Precompressed: true},
		"log":                  {Log: new(false)},
		"auth.request_headers": {Auth: Auth{Type: "forward", RequestHeaders: value("a")}},
	} {
		c := setRulesCommand(rule)
		if _, result := Preview(raisedState(t, 9), c); result.Code == OK {
			t.Errorf("schema version 9 accepts %s", name)
		}
		s := raisedState(t, 10)
		if _, result := Preview(s, c); s.NotYet(&c) != "" || result.Code != OK {
			t.Errorf("%s in schema version 10: %s%s", name, s.NotYet(&c), result.Mess)
		}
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
