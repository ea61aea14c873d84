package mcmp

import (
	"net/url"
	"strings"
	"testing"
)

// Text supplied by a worker cannot inject a line or a field into a reply.
func TestRepliesEncodeTextOfWorkers(t *testing.T) {
	r := newTestServer(t, nil)
	const route = "w1&State=OK"
	r.register(t, url.QueryEscape(route), 8080)
	from := "JVMRoute=" + url.QueryEscape(route)
	for _, text := range []string{"/a\nb&Requests=9", "/a\r\nb", "/a\u2028b", "/100%+x"} {
		a := r.roundTrip(t, "STOP-APP", "/", from+"&Alias="+url.QueryEscape(text)+"&Context="+url.QueryEscape(text))
		line := strings.TrimSuffix(a.body, "\n")
		fields, err := url.ParseQuery(line)
		if err != nil || strings.ContainsAny(line, "\r\n\u2028") || len(fields) != 5 || len(fields["Requests"]) != 1 ||
			fields.Get("JvmRoute") != route || fields.Get("Context") != text {
			t.Errorf("%q: %s %q", text, a, a.body)
		}
	}
	for method, body := range map[string]string{"STATUS": from + "&Load=50", "PING": from} {
		if a := r.roundTrip(t, method, "/", body); strings.Count(a.body, "&State=") != 1 {
			t.Errorf("%s: %q", method, a.body)
		}
	}
	if e := syntaxError(`Invalid field "%s" in message`, "a\r\nType: MEM"); strings.ContainsAny(e.Mess, "\r\n") {
		t.Errorf("the Mess header has a line break: %q", e.Mess)
	}
}
