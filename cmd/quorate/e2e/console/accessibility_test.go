//go:build check || soak

package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// This file checks the accessibility of console pages with axe-core, in the light and dark themes
// and at phone and desktop sizes. To save screenshots, set PICTURES to a directory:
//
//	PICTURES=/tmp/pictures go test -tags check -run TestCheckConsolePages ./cmd/quorate/e2e/console

// openAndAudit opens a page, waits for its first live update and audits it.
func (b *tab) openAndAudit(name, address, path string) {
	b.t.Helper()
	b.open(address, path)
	b.waitLiveUpdate()
	b.audit(name)
}

// screen is a color scheme and a viewport size.
type screen struct {
	colour        string
	width, height int64
}

// auditScreens returns the screens to audit. When screenshots are saved, these are phone and
// desktop in both color schemes; otherwise only a dark phone and a light desktop. The
// desktop comes last, because the last screen stays active for later clicks.
func auditScreens() []screen {
	phone, desk := screen{"dark", 360, 780}, screen{"light", 1280, 900}
	if screenshotDir == "" {
		return []screen{phone, desk}
	}
	return []screen{phone, {"dark", 400, 780}, {"dark", 1280, 900}, {"light", 400, 780}, desk}
}

// setScreen makes the tab emulate s.
func (b *tab) setScreen(s screen) {
	b.t.Helper()
	callDevTools(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: s.colour}}})
	b.runActions(chromedp.EmulateViewport(s.width, s.height))
}

// audit runs axe-core on the current page for each screen and reports every violation.
func (b *tab) audit(name string) {
	b.t.Helper()
	b.runActions(chromedp.Evaluate[chromedp.Void](axeScript(b.t) + "\n;0"))
	for _, s := range auditScreens() {
		b.setScreen(s)
		for _, wrong := range mustEvalJS[[]string](b, `async () => (await axe.run({ resultTypes: ['violations'] })).violations.map(v =>
			v.id + ', ' + v.nodes.length + ' times: ' + v.nodes[0].failureSummary + ' ' + v.nodes[0].html)`) {
			b.t.Errorf("%s, %d pixels wide, %s: %.400s", name, s.width, s.colour, wrong)
		}
		b.saveScreenshot(fmt.Sprintf("%s-%s-%d", name, s.colour, s.width), chromedp.FullScreenshot(100))
	}
	b.checkNoErrors(name)
}

// axeScript returns the JavaScript source of axe-core.
func axeScript(t testing.TB) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(cache, "quorate", "axe.min.js"))
	if err != nil {
		t.Fatalf("%v: .ci/install check fetches it", err)
	}
	return string(text)
}

// screenshotDir is the directory for screenshots. If it is empty, none are taken.
var screenshotDir = os.Getenv("PICTURES")

// saveScreenshot runs the given screenshot action and saves the image in screenshotDir.
func (b *tab) saveScreenshot(name string, take chromedp.Action[[]byte]) {
	b.t.Helper()
	if screenshotDir == "" {
		return
	}
	picture, err := chromedp.Run(b.ctx, take)
	if err == nil {
		err = os.MkdirAll(screenshotDir, 0o755)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(screenshotDir, name+".png"), picture, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
