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
	// evil would do something in a page if it were not text there.
	evil = `"><img src=x onerror=alert(1)><script>alert(2)</script>'`
	// evilWorker has what the name of a worker may have of that.
	evilWorker = `a&lt;img src=x onerror=alert(1)&gt;{{.}}/..?b#c%2F;d`
)

// Whatever workers, operators and links write, the pages show it as text.
func TestCheckConsoleNames(t *testing.T) {
	t.Parallel() // it measures nothing
	c := prepare(t, clusterConfig{Replicas: 1})
	c.startAll()
	at := c.Replicas[0]
	c.worker("app-1", "/shop")
	written, worker := url.QueryEscape(evil), url.QueryEscape(evilWorker)
	c.must(tell(at.MCMP, "CONFIG", configOf(worker, farm(t, 1)[0])+"&Balancer="+written+"&Domain="+written))
	c.must(tell(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F"+written))
	c.must(tell(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F%01"+written)) // it cannot be listed, so it is missing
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

	// The browser does say it when a page has something that it must not have.
	mustEval[chromedp.Void](b, "() => { document.body.append(Object.assign(document.createElement('img'), { src: '/x' })) }")
	b.wait("the browser to complain", func() error {
		if b.heard() == nil {
			return errors.New("it does not")
		}
		return nil
	})
}

// plain fails the test if a page has elements that no page of the console has, or if the browser has kept something out.
func (b *tab) plain(what string) {
	b.t.Helper()
	for _, strange := range mustEval[[]string](b, `() => [...document.querySelectorAll('*')].filter(e =>
		e.matches('img, iframe, object, embed, base, script:not([src^="/console.js?"]), a[href^="javascript:" i]') ||
		[...e.attributes].some(a => a.name.startsWith('on'))).map(e => e.outerHTML)`) {
		b.t.Errorf("%s has %s", what, strange)
	}
	b.blameless(what)
}
