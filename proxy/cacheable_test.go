package proxy

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestAffinityCookiesDependOnTheResponse(t *testing.T) {
	for _, c := range []struct {
		head                     string
		bindsClient, bindsScript bool // a cache can have removed the cookies from the request of a script
	}{
		{"200 OK", true, true},
		{"404 Not Found", true, true},
		{"500 Error", false, false},
		{"500 Error\r\nSet-Cookie: SESSION=1", true, true},
		{"200 OK\r\nCache-Control: Public", true, false},
		{"200 OK\r\nCache-Control: must-revalidate, max-age=60", true, false},
		{"200 OK\r\nCache-Control: max-age=0", true, true},
		{"200 OK\r\nCache-Control: s-maxage=60, max-age=0", true, false},
		{"200 OK\r\nCache-Control: max-age=60, private", true, true},
		{"200 OK\r\nLast-Modified: Thu, 01 Jan 2026 00:00:00 GMT", true, false},
		{"200 OK\r\nExpires: Fri, 01 Jan 2100 00:00:00 GMT", true, false},
		{"200 OK\r\nX-Audience: public", true, true},
		{"200 OK\r\nExpires: 0\r\nCache-Control: no-store", true, true},
		{"304 Not Modified", true, false},
	} {
		t.Run(c.head, func(t *testing.T) {
			r, _, _ := runTLS(t, nil)
			s := fsm.DefaultSettings()
			s.Applications = []fsm.Application{{Context: "/", SessionCookie: "ROUTEID", SessionTimeout: 60_000}}
			r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
			r.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &s})
			r.register("w1", startWorker(t, respondWith("HTTP/1.1 "+c.head+"\r\nContent-Length: 0\r\n\r\n")))
			for header, binds := range map[string]bool{"Accept: */*": c.bindsClient, "Sec-Fetch-Mode: cors": c.bindsScript} {
				set := strings.Join(r.get("/", header).Header["Set-Cookie"], "\n")
				if strings.Contains(set, "ROUTEID=.w1;") != binds || strings.Contains(set, "QUORATE_USED_") != binds {
					t.Errorf("with %s: sets %q", header, set)
				}
			}
		})
	}
}
