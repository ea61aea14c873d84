package answer

import (
	"encoding/json"
	"testing"

	"github.com/quorate/quorate/internal/ruletext"
)

func TestBodyMatchesStatusPageAndAccept(t *testing.T) {
	values := ruletext.Values{ClientIP: "10.0.0.7", Scheme: "https", Host: `"><script>`, RequestID: "01JD"}
	program := Wants{}
	program.Add("application/json")
	for _, c := range []struct {
		name       string
		a          Answer
		body, kind string
	}{
		{"own text", Answer{Status: 503, Sentence: "No worker.", Values: values}, "503 Service Unavailable\n\nNo worker.\nRequest 01JD\n", plainTextType},
		{"no sentence", Answer{Status: 403}, "403 Forbidden\n\n", plainTextType},
		{"text", Answer{Status: 503, Page: "Back soon, $host. $$1 $request_id", Values: values}, `Back soon, "><script>. $1 01JD`, plainTextType},
		{"page", Answer{Status: 503, Page: "<p>$host</p>", Values: values}, "<p>&#34;&gt;&lt;script&gt;</p>", htmlType},
		{"page as an editor saves it", Answer{Status: 404, Page: "\ufeff\r\n <!DOCTYPE html>"}, "\ufeff\r\n <!DOCTYPE html>", htmlType},
		{"json", Answer{Status: 502, Sentence: `a "b"`, Wants: program, Values: values}, `{"status":502,"error":"a \"b\"","request_id":"01JD"}` + "\n", jsonType},
		{"json before a page", Answer{Status: 404, Page: "<p>", Wants: program}, `{"status":404,"error":"Not Found","request_id":""}` + "\n", jsonType},
		{"redirect", Answer{Status: 308, Page: "<p>", Wants: program}, "308 Permanent Redirect\n\n", plainTextType},
	} {
		if body, kind := c.a.Body(); body != c.body || kind != c.kind {
			t.Errorf("%s: %s %q, want %s %q", c.name, kind, body, c.kind, c.body)
		}
	}
}

// A JSON error body is valid whatever the message contains.
func TestJSONIsValid(t *testing.T) {
	a := Answer{Status: 400, Sentence: "</script>\x00\xff\u2028"}
	a.Wants.Add("application/json")
	body, _ := a.Body()
	if !json.Valid([]byte(body)) {
		t.Errorf("%q", body)
	}
}

func TestWantsJSON(t *testing.T) {
	for accept, want := range map[string]bool{
		"":                                  false,
		"*/*":                               false, // sent by curl
		"application/json":                  true,
		"Application/JSON ; Q=0.1":          true,
		"application/*":                     true,
		"application/json, text/plain, */*": true, // sent by axios and Angular
		"application/json, text/javascript, */*; q=0.01":                                        true, // sent by jQuery
		"text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8":                       false,
		"text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8": false,
		"text/html, application/json":                                                           false,
		"text/html;q=0.5, application/json":                                                     true,
		"application/json;q=0.5, text/html":                                                     false,
		"application/json;q=0.5, */*":                                                           false,
		"application/json;q=0":                                                                  false,
		"application/json;q=0, */*":                                                             false,
		"text/plain, application/json":                                                          false,
		"text/*, application/json":                                                              true,
		"application/json;charset=utf-8;q=0.999, text/html;q=0.998":                             true,
		"image/png": false,
		",,;;=,":    false,
	} {
		var w Wants
		w.Add(accept)
		if w.JSON() != want {
			t.Errorf("%q: JSON is %t", accept, w.JSON())
		}
	}
	var two Wants
	two.Add("text/html;q=0.1")
	two.Add("application/json")
	if !two.JSON() {
		t.Error("two lines do not count as one list")
	}
	if n := testing.AllocsPerRun(100, func() {
		var w Wants
		w.Add("application/json, text/plain, */*;q=0.8")
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
