package history

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/proxy"
)

func TestQuestionMustFitTheProtocolOfItsPort(t *testing.T) {
	settings := &proxy.Config{Listeners: []proxy.Listener{{RulesPort: 8080}, {RulesPort: 443, TCP: &proxy.TCP{Balancer: "sso"}}}}
	for url, want := range map[string]string{
		"tcp://lb:443":        "",
		"/tcp:sso":            "",
		"/shop":               "", // it names no port, although its default is 443
		"http://lb/shop":      "", // port 80 can be mapped to 8080
		"https://sso.example": "ask for tcp://sso.example:443",
		"lb:443/shop":         "ask for tcp://lb:443",
		"tcp://lb:8080":       "serves HTTP",
		"tcp://lb:443/x":      "has no path",
		"tcp://lb:22":         "use one of 443 (sso)",
	} {
		var q api.WhyRequest
		q.Scheme, q.Host, q.Path, _ = api.SplitURL(url)
		err := CheckListener(&q, settings)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
}
