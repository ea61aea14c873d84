//go:build check

package console

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

const (
	// xssPayload would execute a script if a page did not escape it.
	xssPayload = `"><img src=x onerror=alert(1)><script>alert(2)</script>'`
	// xssWorkerName is a similar payload, limited to the characters that a worker name may contain.
	xssWorkerName = `a&lt;img src=x onerror=alert(1)&gt;{{.}}/..?b#c%2F;d`
)

// Pages escape all text that comes from workers, operators and URLs.
func TestCheckConsoleNames(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.StartAll()
	at := c.Replicas[0]
	c.StartWorker("app-1", "/shop")
	written, worker := url.QueryEscape(xssPayload), url.QueryEscape(xssWorkerName)
	c.Must(e2ekit.SendMCMPUntilAccepted(at.MCMP, "CONFIG", e2ekit.ConfigBody(worker, e2ekit.StartStubWorkers(t, 1)[0])+"&Balancer="+written+"&Domain="+written))
	c.Must(e2ekit.SendMCMPUntilAccepted(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F"+written))
	c.Must(e2ekit.SendMCMPUntilAccepted(at.MCMP, "ENABLE-APP", "JVMRoute="+worker+"&Alias="+written+"&Context=%2F%01"+written)) // a path with a control character is not listed
	c.Must(e2ekit.SendMCMPUntilAccepted(at.MCMP, "STATUS", e2ekit.StatusBody(worker, 50)))
	if a := e2ekit.SendMCMP(t, at.MCMP, "CONFIG", "/", "JVMRoute="+written+"&Host=127.0.0.1&Port=0&Type=http"); a.Status == 200 {
		t.Errorf("a worker may be called %s", xssPayload)
	}
	rules, err := json.Marshal(map[string]any{"shared": map[string]any{"rules": []any{map[string]any{"path_prefix": "/x", "error_pages": map[string]string{"503": xssPayload}}}}})
	c.Must(err)
	c.Must(at.Order(context.Background(), "POST", "/api/v1/settings?reason="+written, string(rules)))

	b := startBrowser(t)
	look := func(path string, shows ...string) {
		t.Helper()
		b.open(at.Admin, path)
		b.waitLiveUpdate()
		b.waitText(shows...)
		b.checkNoInjection(path)
	}
	look("/workers")
	b.click("Hold… app-1")
	b.fill("Reason (recorded in the history)", xssPayload)
	b.fill("Your name", xssPayload)
	b.click("Hold")
	b.waitText("app-1 receives no requests", "Put on hold by "+xssPayload, ": "+xssPayload)
	b.checkNoInjection("the dialog")

	look("/", xssPayload, xssWorkerName)
	look("/workers", xssPayload, xssWorkerName)
	look("/workers?by=context", "/"+xssPayload)
	look("/workers?by=domain", xssWorkerName)
	look("/workers?balancer="+written+"&domain="+written+"&like="+written+"&sort="+written+"&state="+written, xssPayload)
	look("/workers?q=%2F"+written, xssWorkerName, "/"+xssPayload)
	look("/workers/"+url.PathEscape(xssWorkerName), xssWorkerName, "/"+xssPayload)
	look("/workers/"+url.PathEscape(xssPayload), xssPayload+" is not registered")
	look("/applications", "/"+xssPayload)
	look("/why?url=%2F" + written + "&cookie=" + written)
	look("/why?url=%2Fshop&client=" + written + "&port=" + written)
	look("/time?about="+written+"&by="+written+"&length="+written, "Events for "+xssPayload)
	look("/time", xssPayload, xssWorkerName)
	look("/time?at=" + written)
	look("/compare?from=1&loads="+written, xssPayload, xssWorkerName)
	look("/compare?from=1&to=" + written)
	look("/settings")
	b.click("1 item")
	b.waitText("alert(2)")
	look("/settings/change?key=shared.rules")
	look("/settings/change?key="+written, xssPayload)
	look("/act?do=drain&worker="+worker, xssWorkerName)
	look("/act?do=release&worker=app-1", "Put on hold by "+xssPayload)
	look("/act?do=hold&context="+written+"&alias="+written+"&reason="+written+"&page="+written, xssPayload)

	// Verify that the browser really logs an error when a page contains forbidden content.
	mustEvalJS[chromedp.Void](b, "() => { document.body.append(Object.assign(document.createElement('img'), { src: '/x' })) }")
	b.waitFor("the browser to complain", func() error {
		if b.takeErrors() == nil {
			return errors.New("it does not")
		}
		return nil
	})
}

// checkNoInjection fails the test if the page contains elements that the console never generates,
// or if the browser has blocked any content.
func (b *tab) checkNoInjection(what string) {
	b.t.Helper()
	for _, strange := range mustEvalJS[[]string](b, `() => [...document.querySelectorAll('*')].filter(e =>
		e.matches('img, iframe, object, embed, base, script:not([src^="/console.js?"]), a[href^="javascript:" i]') ||
		[...e.attributes].some(a => a.name.startsWith('on'))).map(e => e.outerHTML)`) {
		b.t.Errorf("%s has %s", what, strange)
	}
	b.checkNoErrors(what)
}
