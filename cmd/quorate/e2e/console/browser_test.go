//go:build check || soak

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// This file drives a real browser the way a user would:
//
//	b := startBrowser(t)
//	b.open(address, "/workers")      waits until the page has loaded
//	b.click("Drain… app-2")          clicks a link or button by its accessible name
//	b.click("Release…", "app-2")     clicks it in the row that contains the second text
//	b.fill("Search", "/shop")        fills in a field by its label
//	b.waitText("Draining app-2")     waits until the page shows the text
//	b.checkNoErrors("drain")         fails if the browser has logged an error

// tab is a Chromium tab.
type tab struct {
	t   testing.TB
	ctx context.Context

	clicks, texts int          // numbers of clicks and of filled-in fields so far
	bytes         atomic.Int64 // response body bytes received so far
	questions     atomic.Int64 // how often the browser has asked before leaving a page; the answer is yes

	mu     sync.Mutex
	errors []string // errors that the browser has logged; guarded by mu
}

// startBrowser starts Chromium, configured so that it can reach only the loopback address. The
// given options take precedence.
func startBrowser(t testing.TB, extra ...chromedp.ExecAllocatorOption) *tab {
	t.Helper()
	b := &tab{t: t}
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	all, end := chromedp.NewExecAllocator(context.Background(), append(options, extra...)...)
	ctx, leave := chromedp.NewContext(all, chromedp.WithListener(b.handleEvent))
	t.Cleanup(func() {
		leave()
		end()
	})
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 900)); err != nil { // starts the browser, which lives as long as ctx
		t.Fatal(err)
	}
	b.ctx = ctx
	callDevTools(b, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: liveUpdateHook})
	return b
}

// handleEvent counts received bytes and records logged errors and exceptions. It ignores network
// errors, because tests kill replicas on purpose.
func (b *tab) handleEvent(event any) {
	said := ""
	switch e := event.(type) {
	case *network.EventDataReceived:
		b.bytes.Add(e.DataLength)
		return
	case *cdppage.EventJavascriptDialogOpening:
		b.questions.Add(1)
		go b.confirmQuestion() // a listener must not wait for the browser
		return
	case *log.EventEntryAdded:
		if e.Entry.Source == log.EntrySourceNetwork {
			return
		}
		said = string(e.Entry.Source) + ": " + e.Entry.Text
	case *runtime.EventExceptionThrown:
		said = (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error()
	default:
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.errors = append(b.errors, said)
}

// confirmQuestion accepts the browser's own dialog. If that fails, so does the action that has caused the dialog.
func (b *tab) confirmQuestion() {
	_ = chromedp.Do(b.ctx, chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		_, err := cdp.Call(ctx, at, cdppage.HandleJavaScriptDialog, cdppage.HandleJavaScriptDialogParams{Accept: true})
		return err
	}))
}

// takeErrors returns the errors that the browser has logged since the last call.
func (b *tab) takeErrors() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	said := b.errors
	b.errors = nil
	return said
}

func (b *tab) checkNoErrors(what string) {
	b.t.Helper()
	for _, said := range b.takeErrors() {
		b.t.Errorf("%s: the browser says: %s", what, said)
	}
}

func (b *tab) runActions(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, e2ekit.Timeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// callDevTools sends a DevTools protocol command to the browser.
func callDevTools[P, R any](b *tab, c cdp.Command[P, R], parameters P) {
	b.t.Helper()
	b.runActions(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		_, err := cdp.Call(ctx, at, c, parameters)
		return err
	}))
}

// evalJS calls a JavaScript function in the page and returns its result.
func evalJS[T any](b *tab, function string, args ...any) (T, error) {
	list, err := json.Marshal(append([]any{}, args...))
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.ctx, e2ekit.Timeout)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf("(%s)(...%s)", function, list), chromedp.EvalAwaitPromise))
}

// mustEvalJS is like evalJS but fails the test on error. Use it only while no navigation is
// pending.
func mustEvalJS[T any](b *tab, function string, args ...any) T {
	b.t.Helper()
	v, err := evalJS[T](b, function, args...)
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// open navigates to a page as if its URL had been typed into the address bar.
func (b *tab) open(address, path string) {
	b.t.Helper()
	b.runActions(chromedp.Navigate("http://" + address + path))
}

// waitFor polls check until it returns nil. Browser errors are also retried, because the page may
// be navigating.
func (b *tab) waitFor(what string, check func() error) {
	b.t.Helper()
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	if err := localcluster.Wait(ctx, what, check); err != nil {
		text, _ := evalJS[string](b, "() => `${location}: ${document.title}\n${document.body.innerText}`")
		b.t.Fatalf("%v\n%s", err, text)
	}
}

// waitTrue waits until a JavaScript function returns true.
func (b *tab) waitTrue(what, function string, args ...any) {
	b.t.Helper()
	b.waitFor(what, func() error {
		done, err := evalJS[bool](b, function, args...)
		if err == nil && !done {
			err = errors.New("not yet")
		}
		return err
	})
}

// waitTitle waits until the page with the given title has loaded.
func (b *tab) waitTitle(title string) {
	b.t.Helper()
	b.waitFor("the page "+title, func() error {
		at, err := evalJS[string](b, "() => document.readyState + ' ' + document.title")
		if err == nil && !strings.HasPrefix(at, "complete "+title+" · ") {
			err = errors.New(at)
		}
		return err
	})
}

// liveUpdateHook runs before each page's own scripts. It sets window.hasNews when the replica has
// sent the last part of a live update.
const liveUpdateHook = `window.EventSource = class extends EventSource {
	constructor(...all) {
		super(...all)
		this.addEventListener('lost', () => { window.hasNews = true })
	}
}`

// waitLiveUpdate waits until the page has received a live update, after which its content is
// rendered by its script. It returns immediately for historical views and error pages, which get no
// updates.
func (b *tab) waitLiveUpdate() {
	b.t.Helper()
	b.waitTrue("news of the replica", "() => Boolean(window.hasNews || document.body.dataset.at || document.querySelector('#main > [role=alert]'))")
}

// visibleText returns the text of the page with whitespace collapsed.
func (b *tab) visibleText() (string, error) {
	return evalJS[string](b, `() => document.body.innerText.replace(/\s+/g, ' ')`)
}

func (b *tab) waitText(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.waitFor(fmt.Sprintf("the page to show %q", text), func() error {
			shown, err := b.visibleText()
			if err == nil && !strings.Contains(shown, text) {
				err = errors.New("it does not")
			}
			return err
		})
	}
}

func (b *tab) waitTextGone(text string) {
	b.t.Helper()
	b.waitFor(fmt.Sprintf("the page to show no %q any more", text), func() error {
		shown, err := b.visibleText()
		if err == nil && strings.Contains(shown, text) {
			err = errors.New("it does")
		}
		return err
	})
}

// checkTextAbsent fails if the page shows the text now.
func (b *tab) checkTextAbsent(text string) {
	b.t.Helper()
	if shown, err := b.visibleText(); err != nil || strings.Contains(shown, text) {
		b.t.Errorf("the page shows %q: %v: %s", text, err, shown)
	}
}

// runSubtest runs a part of a test that shares the browser.
func (b *tab) runSubtest(t *testing.T, name string, test func(*testing.T)) {
	defer func() { b.t = t }()
	t.Run(name, func(t *testing.T) {
		b.t = t
		test(t)
	})
}

// waitRow waits until a single table row or list item contains all texts.
func (b *tab) waitRow(texts ...string) {
	b.t.Helper()
	b.waitTrue(fmt.Sprintf("a row with %q", texts),
		`texts => [...document.querySelectorAll('tr, li')].some(row => texts.every(text => row.innerText.replace(/\s+/g, ' ').includes(text)))`, texts)
}

// clickScript clicks the element that has the given accessible name and is in a row containing the
// given texts. It returns false if a user could not click that element. The script finds and clicks
// the element in one step, because a live update could move it in between.
const clickScript = `(name, beside) => {
	// The browser applies autofocus with the first frame, before which a user has nothing to click on.
	const isPainted = performance.getEntriesByType('paint').length > 0
	if (!isPainted && document.querySelector('[autofocus]')) return false
	const words = text => (text ?? '').replace(/\s+/g, ' ').trim()
	const all = (document.querySelector('dialog[open]') ?? document).querySelectorAll('a[href], button, input, select, textarea, summary')
	const named = [...all].filter(e => [e.ariaLabel, e.title, e.labels?.[0]?.innerText, e.innerText].some(text => words(text) === name))
	const e = named.find(e => e.checkVisibility() && (beside ?? []).every(text => words(e.closest('tr, li, article')?.innerText).includes(text)))
	e?.scrollIntoView({ block: 'center' })
	const box = e?.getClientRects()[0]
	const at = box && [box.x + box.width / 2, box.y + box.height / 2]
	if (!at || !e.contains(document.elementFromPoint(...at))) return false
	e.focus()
	e.click()
	return true
}`

func (b *tab) click(name string, beside ...string) {
	b.t.Helper()
	b.waitTrue(fmt.Sprintf("an uncovered place to click on %q %q", name, beside), clickScript, name, beside)
	b.clicks++
}

// fill replaces the content of the field with the given label.
func (b *tab) fill(label, text string) {
	b.t.Helper()
	b.waitFor("the field "+label, func() error { // retry, because a live update can take the focus away
		b.click(label)
		b.clicks--
		there, err := evalJS[bool](b, "() => { document.activeElement.select?.(); return 'select' in document.activeElement }")
		if err == nil && !there {
			err = errors.New("it has not got the focus")
		}
		return err
	})
	callDevTools(b, input.InsertText, input.InsertTextParams{Text: text})
	b.texts++
}
