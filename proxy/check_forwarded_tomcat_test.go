//go:build check

package proxy

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/forwarded/forwardedtest"
)

// TestCheckOriginTomcat checks which client a real Tomcat sees, over HTTP and AJP, behind various
// front-end proxies.
func TestCheckOriginTomcat(t *testing.T) {
	t.Parallel()
	ajp, _, web := startAJPTomcat(t, "secret")
	r := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	r.register("web", &worker{addr: web})
	r.register("ajp", &worker{addr: ajp}, isAJP)
	for _, front := range forwardedtest.Fronts {
		want := front.Want(true)
		for _, worker := range []string{"web", "ajp"} {
			facts := r.do("GET /x HTTP/1.1\r\nHost: " + front.Host + "\r\nCookie: JSESSIONID=1." + worker + "\r\n" +
				strings.Join(append(front.Sends, ""), "\r\n") + "\r\n").reportedFacts()
			address, _, _ := strings.Cut(facts["remote"], " ")
			got := []string{address, facts["scheme"], facts["secure"]}
			expected := []string{want.Address, want.Scheme(), strconv.FormatBool(want.HTTPS)}
			if worker == "web" { // AJP has no field for the host requested from the front-end proxy
				got, expected = append(got, facts["server"]), append(expected, forwarded.HostOf(want.Host)+" "+want.AskedPort)
			}
			if strings.Join(got, " ") != strings.Join(expected, " ") {
				t.Errorf("%s: by %s Tomcat says %q, want %q", front.Name, worker, got, expected)
			}
		}
	}
}
