//go:build check

package proxy

import (
	"context"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestCheckHTTP2Browser runs a page in Chromium that makes concurrent requests, uploads data and
// uses a WebSocket. The listener offers only HTTP/2.
func TestCheckHTTP2Browser(t *testing.T) {
	s := startH2Site(t)
	all, end := chromedp.NewExecAllocator(t.Context(), append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("ignore-certificate-errors", true))...)
	defer end()
	ctx, leave := chromedp.NewContext(all)
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, 3*patience)
	defer cancel()
	if err := chromedp.Do(ctx, chromedp.Navigate(s.secure+"/sum")); err != nil {
		t.Fatal(err)
	}
	got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`(async () => {
		const sizes = [...Array(100).keys()].map(i => 500 * i)
		const answers = await Promise.all(sizes.map(async n => (await (await fetch('/bytes/' + n)).arrayBuffer()).byteLength))
		if (answers.some((n, i) => n != sizes[i])) return 'fetch: ' + answers
		const sum = await (await fetch('/sum', { method: 'POST', body: new Uint8Array(1_000_000) })).text()
		if (!sum.startsWith('1000000 ')) return 'upload: ' + sum
		const refused = await fetch('/refuses', { method: 'POST', body: new Uint8Array(1_000_000) })
		if (refused.status != 403) return 'refused upload: ' + refused.status
		for (const size of [5, 200_000]) {
			const said = await new Promise((done, failed) => {
				const socket = new WebSocket('wss://' + location.host + '/echo')
				socket.onopen = () => socket.send('x'.repeat(size))
				let heard = 0
				socket.onmessage = e => { if ((heard += e.data.length) >= size) { socket.close(); done(heard) } }
				socket.onerror = () => failed(new Error('WebSocket'))
			})
			if (said != size) return 'WebSocket: ' + said
		}
		const others = performance.getEntriesByType('resource').filter(e => e.nextHopProtocol != 'h2')
		return others.length ? 'by ' + others[0].nextHopProtocol : 'fine'
	})()`, chromedp.EvalAwaitPromise))
	if err != nil || got != "fine" {
		t.Errorf("%s, %v", got, err)
	}
}
