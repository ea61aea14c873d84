//go:build check

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	// xssPayload would execute a script if a page did not escape it.
	evil = `"><img src=x onerror=alert(1)><script>alert(2)</script>'`
	// xssWorkerName is a similar payload, limited to the characters that a worker name may contain.
	evilWorker = `a&lt;img src=x onerror=alert(1)&gt;{{.}}/..?b#c%2F;d`
)

// Pages escape all text that comes from workers, operators and URLs.
func TestCheckConsoleNames(t *testing.T) {
	t.Parallel()
	c := prepare(t, clusterConfig{Replicas: 1})
	c.startAll()
	at := c.Replicas[0]
	c.worker("app-1", "/shop")
	written, worker := url.QueryEscape(evil), url.QueryEscape(evilWorker)
	c.must(tell(at.MCMP, "CONFIG", configOf(worker, farm(t, 1)[0])+"&Balancer="+written+"&Domain="+written))
	c.must(tell(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F"+written))
	c.must(tell(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F%01"+written)) // a path with a control character is not listed
	c.must(tell(at.MCMP, "STATUS", loadOf(worker, 50)))
	if a := send(t, at.MCMP, "CONFIG", "/", "JVMRoute="+written+"&Host=127.0.0.1&Port=0&Type=http"); a.Status == 200 {
		t.Errorf("a worker may be called %s", evil)
	}
	rules, err := json.Marshal(map[string]any{"shared": map[string]any{"rules": []any{map[string]any{"path_prefix": "/x", "error_pages": map[string]string{"503": evil}}}}})
	c.must(err)
	c.must(at.Order(context.Background(), "POST", "/api/v1/settings?reason="+written, string(rules)))

	b := startBrowser(t)
	look := func(path string, shows ...string) {
		t.Helper()
		b.open(at.Admin, path)
		b.renewed()
		b.sees(shows...)
		b.plain(path)
	}
	look("/workers")
	b.click("Hold… app-1")
	b.fill("Reason (recorded in the history)", evil)
	b.fill("Your name", evil)
	b.click("Hold")
	b.sees("app-1 receives no requests", "Put on hold by "+evil, ": "+evil)
	b.plain("the dialog")

	look("/", evil, evilWorker)
	look("/workers", evil, evilWorker)
	look("/workers?by=context", "/"+evil)
	look("/workers?by=domain", evilWorker)
	look("/workers?balancer="+written+"&domain="+written+"&like="+written+"&sort="+written+"&state="+written, evil)
	look("/workers?q=%2F"+written, evilWorker, "/"+evil)
	look("/workers/"+url.PathEscape(evilWorker), evilWorker, "/"+evil)
	look("/workers/"+url.PathEscape(evil), evil+" is not registered")
	look("/applications", "/"+evil)
	look("/why?url=%2F" + written + "&cookie=" + written)
	look("/why?url=%2Fshop&client=" + written + "&port=" + written)
	look("/time?about="+written+"&by="+written+"&length="+written, "Events for "+evil)
	look("/time", evil, evilWorker)
	look("/time?at=" + written)
	look("/compare?from=1&loads="+written, evil, evilWorker)
	look("/compare?from=1&to=" + written)
	look("/settings")
	b.click("1 item")
	b.sees("alert(2)")
	look("/settings/change?key=shared.rules")
	look("/settings/change?key="+written, evil)
	look("/act?do=drain&worker="+worker, evilWorker)
	look("/act?do=release&worker=app-1", "Put on hold by "+evil)
	look("/act?do=hold&context="+written+"&alias="+written+"&reason="+written+"&page="+written, evil)

	// Verify that the browser really logs an error when a page contains forbidden content.
	mustEval[chromedp.Void](b, "() => { document.body.append(Object.assign(document.createElement('img'), { src: '/x' })) }")
	b.wait("the browser to complain", func() error {
		if b.heard() == nil {
			return errors.New("it does not")
		}
		return nil
	})
}

// checkNoInjection fails the test if the page contains elements that the console never generates,
// or if the browser has blocked any content.
func (b *tab) plain(what string) {
	b.t.Helper()
	for _, strange := range mustEval[[]string](b, `() => [...document.querySelectorAll('*')].filter(e =>
		e.matches('img, iframe, object, embed, base, script:not([src^="/console.js?"]), a[href^="javascript:" i]') ||
		[...e.attributes].some(a => a.name.startsWith('on'))).map(e => e.outerHTML)`) {
		b.t.Errorf("%s has %s", what, strange)
	}
	b.blameless(what)
}
