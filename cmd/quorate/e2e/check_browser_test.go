//go:build check || soak

package e2e

// A real browser, and somebody who reads, clicks and types in it.
//
//	b := startBrowser(t)
//	b.open(address, "/workers")       waits until the page has come
//	b.click("Drain… app-2")           a link or a button by its name
//	b.click("Release…", "app-2")      the one in the row that has this text
//	b.fill("Search", "/shop")         a field by its label
//	b.sees("Draining app-2")           waits until the page shows that; lacks: until it does not
//	b.blameless("drain")              the browser's log has nothing against the pages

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

	"github.com/quorate/quorate/internal/app/localcluster"
)

// tab is a tab of Chromium.
type tab struct {
	t   testing.TB
	ctx context.Context

	clicks, texts int          // what the user has done so far
	bytes         atomic.Int64 // received so far, without the heads of answers

	mu   sync.Mutex
	said []string // what the browser has against the pages; guarded by mu
}

// startBrowser starts Chromium. It reaches no other machine.
func startBrowser(t testing.TB) *tab {
	t.Helper()
	b := &tab{t: t}
	all, end := chromedp.NewExecAllocator(context.Background(), append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))...)
	ctx, leave := chromedp.NewContext(all, chromedp.WithListener(b.hear))
	t.Cleanup(func() {
		leave()
		end()
	})
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 900)); err != nil { // it starts now, and ends with this context
		t.Fatal(err)
	}
	b.ctx = ctx
	devtools(b, cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: noteNews})
	return b
}

// hear notes what the browser has against a page. That a replica does not answer is nothing against it.
func (b *tab) hear(event any) {
	said := ""
	switch e := event.(type) {
	case *network.EventDataReceived:
		b.bytes.Add(e.DataLength)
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
	b.said = append(b.said, said)
}

// heard returns what the browser has against the pages since the last call.
func (b *tab) heard() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	said := b.said
	b.said = nil
	return said
}

func (b *tab) blameless(what string) {
	b.t.Helper()
	for _, said := range b.heard() {
		b.t.Errorf("%s: the browser says: %s", what, said)
	}
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// devtools sends a command to the browser.
func devtools[P, R any](b *tab, c cdp.Command[P, R], parameters P) {
	b.t.Helper()
	b.do(chromedp.Func(func(ctx context.Context, at *chromedp.Target) error {
		_, err := cdp.Call(ctx, at, c, parameters)
		return err
	}))
}

// eval calls a function of JavaScript in the page.
func eval[T any](b *tab, function string, args ...any) (T, error) {
	list, err := json.Marshal(append([]any{}, args...))
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf("(%s)(...%s)", function, list), chromedp.EvalAwaitPromise))
}

// mustEval is eval in a page that is not about to change.
func mustEval[T any](b *tab, function string, args ...any) T {
	b.t.Helper()
	v, err := eval[T](b, function, args...)
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// open goes to an address, as somebody does who types it.
func (b *tab) open(address, path string) {
	b.t.Helper()
	b.do(chromedp.Navigate("http://" + address + path))
}

// wait returns when check returns nil. Also an error of the browser may pass: a page may be about to change.
func (b *tab) wait(what string, check func() error) {
	b.t.Helper()
	ctx, cancel := patient()
	defer cancel()
	if err := localcluster.Wait(ctx, what, check); err != nil {
		text, _ := eval[string](b, "() => `${location}: ${document.title}\n${document.body.innerText}`")
		b.t.Fatalf("%v\n%s", err, text)
	}
}

// on returns when a page has come, by its title.
func (b *tab) on(title string) {
	b.t.Helper()
	b.wait("the page "+title, func() error {
		at, err := eval[string](b, "() => document.readyState + ' ' + document.title")
		if err == nil && !strings.HasPrefix(at, "complete "+title+" · ") {
			err = errors.New(at)
		}
		return err
	})
}

// noteNews runs before the scripts of each page. It notes that the replica has renewed the last part of the page.
const noteNews = `window.EventSource = class extends EventSource {
	constructor(...all) {
		super(...all)
		this.addEventListener('lost', () => { window.hasNews = true })
	}
}`

// renewed returns when the open page has got news of the replica. From then on its script has made what it shows. The past
// has no news, and neither has a page that only says what is wrong with its address.
func (b *tab) renewed() {
	b.t.Helper()
	b.wait("news of the replica", func() error {
		done, err := eval[bool](b, "() => Boolean(window.hasNews || document.body.dataset.at || document.querySelector('#main > [role=alert]'))")
		if err == nil && !done {
			err = errors.New("there is none")
		}
		return err
	})
}

// words is what the page shows, with single blanks.
func (b *tab) words() (string, error) {
	return eval[string](b, `() => document.body.innerText.replace(/\s+/g, ' ')`)
}

func (b *tab) sees(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.wait(fmt.Sprintf("the page to show %q", text), func() error {
			shown, err := b.words()
			if err == nil && !strings.Contains(shown, text) {
				err = errors.New("it does not")
			}
			return err
		})
	}
}

func (b *tab) lacks(text string) {
	b.t.Helper()
	b.wait(fmt.Sprintf("the page to show no %q any more", text), func() error {
		shown, err := b.words()
		if err == nil && strings.Contains(shown, text) {
			err = errors.New("it does")
		}
		return err
	})
}

// seesRow is sees for texts that stand in one row.
func (b *tab) seesRow(texts ...string) {
	b.t.Helper()
	b.wait(fmt.Sprintf("a row with %q", texts), func() error {
		found, err := eval[bool](b, `texts => [...document.querySelectorAll('tr, li')].some(row => texts.every(text => row.innerText.replace(/\s+/g, ' ').includes(text)))`, texts)
		if err == nil && !found {
			err = errors.New("there is none")
		}
		return err
	})
}

// clickOn clicks on what has a name, as a screen reader says it, beside a text in its row. It returns false if a user could
// not do that. It finds and clicks at once, because an open page can move what is in it.
const clickOn = `(name, beside) => {
	const words = text => (text ?? '').replace(/\s+/g, ' ').trim()
	const all = (document.querySelector('dialog[open]') ?? document).querySelectorAll('a[href], button, input, select, textarea, summary')
	const named = [...all].filter(e => [e.ariaLabel, e.title, e.labels?.[0]?.innerText, e.innerText].some(text => words(text) === name))
	const e = named.find(e => e.checkVisibility() && words(e.closest('tr, li, article')?.innerText).includes(beside))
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
	b.wait(fmt.Sprintf("a place to click on %q %q", name, beside), func() error {
		done, err := eval[bool](b, clickOn, name, strings.Join(beside, " "))
		if err == nil && !done {
			err = errors.New("there is none, or it is covered")
		}
		return err
	})
	b.clicks++
}

// fill writes a text into a field, in place of what is there.
func (b *tab) fill(label, text string) {
	b.t.Helper()
	b.wait("the field "+label, func() error { // news of the replica can take the focus away
		b.click(label)
		b.clicks--
		there, err := eval[bool](b, "() => { document.activeElement.select?.(); return 'select' in document.activeElement }")
		if err == nil && !there {
			err = errors.New("it has not got the focus")
		}
		return err
	})
	devtools(b, input.InsertText, input.InsertTextParams{Text: text})
	b.texts++
}
