//go:build check

package interop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/e2ekit"
)

// productBrowser is a Chromium that finds all sites at one replica, and can reach only the loopback address.
type productBrowser struct {
	t   *testing.T
	ctx context.Context
}

func startProductBrowser(t *testing.T, secure string) *productBrowser {
	allocator, exit := chromedp.NewExecAllocator(context.Background(), append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("ignore-certificate-errors", true),
		chromedp.Flag("host-resolver-rules", "MAP *.example:443 "+secure+", MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))...)
	ctx, closeTab := chromedp.NewContext(allocator)
	t.Cleanup(func() {
		closeTab()
		exit()
	})
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 900)); err != nil { // starts the browser, which lives as long as ctx
		t.Fatal(err)
	}
	return &productBrowser{t: t, ctx: ctx}
}

func (b *productBrowser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, e2ekit.Timeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// waitText waits until the page shows the text, and returns all that it shows.
func (b *productBrowser) waitText(text string) (shown string) {
	b.t.Helper()
	e2ekit.WaitFor(b.t, e2ekit.Timeout, fmt.Sprintf("the page to show %q", text), func() (err error) {
		ctx, cancel := context.WithTimeout(b.ctx, e2ekit.Timeout)
		defer cancel()
		shown, err = chromedp.Run(ctx, chromedp.Evaluate[string](`document.body.innerText.replace(/\s+/g, ' ')`))
		if err == nil && !strings.Contains(shown, text) {
			err = fmt.Errorf("it shows %q", shown)
		}
		return err
	})
	return shown
}

// read opens a page that must show the text, and returns all that it shows.
func (b *productBrowser) read(url, text string) string {
	b.t.Helper()
	b.do(chromedp.Navigate(url))
	return b.waitText(text)
}

// logIn fills in the form at url, and waits until the next page shows the text.
func (b *productBrowser) logIn(url, userField, text string) {
	b.t.Helper()
	b.do(chromedp.Navigate(url), chromedp.SendKeys(userField, productUser), chromedp.SendKeys("input#password", productPassword+"\r"))
	b.waitText(text)
}
