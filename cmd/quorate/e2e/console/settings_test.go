//go:build check

package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/quorate/quorate/test/e2ekit"
)

// The console previews a change as a diff, and applies only what it has previewed.
func TestCheckConsoleSettingsDiff(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	at := c.Replicas[c.FollowerIndex()]
	applySettings(c, "rules: [{path_prefix: /admin, allow_clients: [10.0.0.0/8]}]")
	before := c.Status(c.IndexOf(at.Name)).Replica.AppliedIndex
	b := startBrowser(t)
	b.open(at.Admin, "/settings/change?key=shared.rules")
	b.fill(valueField, "- {path_prefix: /admin, allow_clients: [all]}")
	b.click("Preview change")
	b.waitText("allow_clients: [all]", "allow_clients: [10.0.0.0/8]", "@@")
	b.audit("setting-diff")

	applySettings(c, "no_context_status: 410")
	b.click("Apply to all replicas")
	b.waitText("Not applied, because other settings have changed")
	b.click("Apply to all replicas")
	e2ekit.WaitFor(t, e2ekit.Timeout, "the change", func() error { return expectOutput(c, 0, "allow_clients: [all]", "config", "print", "--cluster") })
	b.waitText("The new value applies to all replicas") // the page navigates after a change, which would abort the next load
	b.open(at.Admin, fmt.Sprint("/compare?from=", before))
	b.waitText("Shared settings", "@@", "allow_clients: [all]")
	b.audit("compare-diff")
}

const valueField = "Value for all replicas"

// applySettings changes the shared settings through the API.
func applySettings(c *e2ekit.Cluster, settings string) {
	c.T.Helper()
	c.Must(c.Replicas[0].Order(c.T.Context(), http.MethodPost, "/api/v1/settings", "shared: {"+settings+"}"))
}

// startOnSettings starts a single replica with a worker for /shop, and opens its Settings page.
func startOnSettings(t *testing.T, settings string) (*e2ekit.Cluster, *tab) {
	t.Helper()
	c := startSingle(t)
	c.StartWorker("app-1", "/shop")
	if settings != "" {
		applySettings(c, settings)
	}
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/settings")
	return c, b
}

// editorText returns the content of the setting's editor.
func (b *tab) editorText() string {
	b.t.Helper()
	b.waitText(valueField)
	return mustEvalJS[string](b, "() => document.forms['act-form'].elements.value.value")
}

// applyEdit previews and applies the change in the open editor.
func (b *tab) applyEdit() {
	b.t.Helper()
	b.click("Preview change")
	b.click("Apply to all replicas")
	b.waitText("The new value applies to all replicas")
}

func TestCheckConsoleReportsAConflictOfSettings(t *testing.T) {
	t.Parallel()
	c, b := startOnSettings(t, "")
	const typed = "- {path_prefix: /old, action: redirect, to: /shop/}"
	b.click("Change… shared.rules")
	b.fill(valueField, typed)
	b.fill("Reason (recorded in the history)", "moved")
	c.Must(expectOutput(c, 0, "Applied", "config", "apply", c.WriteShared("rules: [{path_prefix: /admin, allow_clients: [10.0.0.0/8]}]"), "--reason", "<office> only"))
	b.click("Preview change")
	b.waitText("Your change was not applied", "Changed by cli:", "<office> only", "allow_clients: [10.0.0.0/8]")
	b.audit("setting-conflict")
	if got := b.editorText(); got != typed {
		t.Errorf("the editor has %q", got)
	}
	b.click("Edit the current value")
	b.waitText("What you had entered, to copy from: " + typed)
	b.audit("setting-merge")
	b.fill(valueField, b.editorText()+typed)
	b.applyEdit()
	c.WantOutput("config print --cluster", 0, "allow_clients: [10.0.0.0/8]", "/old")
	c.WantOutput("config history", 0, "moved")
}

func TestCheckConsoleUndoesAChangeOfSettings(t *testing.T) {
	t.Parallel()
	c, b := startOnSettings(t, "no_context_status: 410")
	b.click("Change… shared.no_context_status")
	b.fill(valueField, "421")
	b.applyEdit()
	b.click("Undo…")
	b.click("Preview change")
	b.waitText("Apply to all replicas")
	b.audit("settings-undo")
	b.click("Apply to all replicas")
	b.waitText("The change was undone")
	c.WantOutput("config print --cluster", 0, "no_context_status: 410")

	// The page offers to undo the undo, but not at the cost of a later change.
	b.click("Close")
	b.waitText("421 -> 410")
	b.audit("settings-latest")
	b.click("Undo…")
	b.click("Preview change")
	b.waitText("Apply to all replicas")
	b.pauseUpdates()
	applySettings(c, "rules: [{path_prefix: /admin, action: reject}]")
	b.click("Apply to all replicas")
	b.waitText("Only the latest change can be undone")
	c.WantOutput("config print --cluster", 0, "no_context_status: 410", "/admin")
}

func TestCheckConsolePreviewStartsWithTheConsequences(t *testing.T) {
	t.Parallel()
	c, b := startOnSettings(t, "")
	b.click("Change… shared.rules")
	b.fill(valueField, "- {path_prefix: /a, compress: true}\n- {path_prefix: /loop, action: redirect, to: /loop}")
	b.click("Preview change")
	b.waitText("Line 2: shared.rules[1]")

	for _, s := range []screen{{"light", 390, 780}, {"light", 1280, 800}} {
		b.setScreen(s)
		b.fill(valueField, "- {action: reject}\n"+strings.Repeat("- {path_prefix: /a, compress: true}\n", 30))
		b.click("Reason (recorded in the history)")
		b.press(kb.Enter)
		b.waitText("/shop becomes unavailable")
		b.saveScreenshot(fmt.Sprint("setting-outage-", s.width), chromedp.CaptureScreenshot())
		if !b.isInView(".difference > :first-child", "/shop becomes unavailable") {
			t.Errorf("%d pixels wide: the outage is not the first thing to see", s.width)
		}
		mustEvalJS[bool](b, "() => { window.submitted = false; addEventListener('submit', () => { window.submitted = true }); return true }")
		b.press(kb.Enter)
		if mustEvalJS[bool](b, "() => submitted") {
			t.Fatal("a second Enter applies the change")
		}
	}
	e2ekit.CheckResponseStatus(t, c, "/shop/", http.StatusOK)
}

func TestCheckConsoleEditsRulesThatHaveSecrets(t *testing.T) {
	t.Parallel()
	c, b := startOnSettings(t, `rules: [{path_prefix: /find, action: redirect, to: "/shop/?keyword=shoes"}]`)
	b.click("Change… shared.rules")
	masked := b.editorText()
	b.fill(valueField, strings.Replace(masked, "/find", "/search", 1))
	b.click("Preview change")
	b.waitText("restore the secret")
	b.fill(valueField, "- {path_prefix: /shop/admin, action: reject}\n"+masked)
	b.applyEdit()
	e2ekit.CheckResponseStatus(t, c, "/shop/admin", http.StatusNotFound)
	if got := e2ekit.Fetch(t, c.Replicas[0].Traffic, "/find").Header.Get("Location"); !strings.HasSuffix(got, "?keyword=shoes") {
		t.Errorf("the redirect leads to %q", got)
	}
}

func TestCheckConsoleNamesTheLineOfAnError(t *testing.T) {
	t.Parallel()
	_, b := startOnSettings(t, "")
	b.click("Change… shared.rules")
	for _, wrong := range []string{"- {path_prefix: /b, compres: true}", "- {path_prefix: /b, compres: true, acton: reject}", "- {path_prefix: /b]"} {
		b.fill(valueField, "- {path_prefix: /a, compress: true}\n"+wrong+"\n- {path_prefix: /c, compress: true}")
		b.click("Preview change")
		b.waitText("Line 2: ")
		if got := mustEvalJS[string](b, "() => getSelection().toString()"); got != wrong {
			t.Errorf("the selection is %q, want %q", got, wrong)
		}
	}
}

func TestCheckConsoleSetsAListOfWords(t *testing.T) {
	t.Parallel()
	_, b := startOnSettings(t, "")
	for _, value := range [][2]string{{"[tls-alpn-01, http-01]", "[tls-alpn-01, http-01]"}, {"http-01", "[http-01]"}, {"auto", "auto"}} {
		b.click("Change… shared.acme.challenges")
		b.fill(valueField, value[0])
		b.applyEdit()
		b.click("Close")
		b.waitRow("shared.acme.challenges " + value[1])
	}
}

func TestCheckConsoleAsksBeforeDiscardingAnEdit(t *testing.T) {
	t.Parallel()
	_, b := startOnSettings(t, "")
	mustEvalJS[bool](b, "() => { window.discards = false; window.confirm = () => discards; return true }")
	isOpen := func() bool { return mustEvalJS[bool](b, "() => actDialog.open") }
	b.click("Change… shared.rules")
	b.waitText(valueField)
	if b.press(kb.Escape); isOpen() {
		t.Fatal("Escape does not close an unchanged editor")
	}
	b.click("Change… shared.rules")
	b.fill(valueField, "- {action: reject}")
	b.press(kb.Escape + kb.Escape + kb.Escape)
	if b.click("Close"); !isOpen() {
		t.Fatal("the edit was discarded")
	}
	mustEvalJS[bool](b, "() => discards = true")
	if b.press(kb.Escape); isOpen() {
		t.Error("the edit cannot be discarded")
	}
}

func TestCheckConsoleKeepsSecretsThatItCannotShow(t *testing.T) {
	t.Parallel()
	rule := func(secret string) string {
		return `{path_prefix: /find, action: redirect, to: "/shop/?keyword=` + secret + `"}`
	}
	c, b := startOnSettings(t, "rules: ["+rule("one")+"]")
	checkSecret := func(t *testing.T, want string) {
		t.Helper()
		if got := e2ekit.Fetch(t, c.Replicas[0].Traffic, "/find").Header.Get("Location"); !strings.HasSuffix(got, "?keyword="+want) {
			t.Errorf("the redirect leads to %q, want the secret %q", got, want)
		}
	}
	previewUndoAfterRestart := func() {
		c.StopReplica(0)
		c.StartAll()
		b.open(c.Replicas[0].Admin, "/settings")
		b.click("Undo…")
		b.click("Preview change")
	}
	b.runSubtest(t, "a change of another setting is no conflict", func(t *testing.T) {
		b.click("Change… shared.rules")
		b.fill(valueField, b.editorText()+"- {path_prefix: /a, action: reject}")
		applySettings(c, "no_context_status: 410")
		b.click("Preview change")
		b.waitText("Apply to all replicas")
		applySettings(c, "no_context_status: 421")
		b.click("Apply to all replicas")
		b.waitText("Not applied, because other settings have changed")
		b.click("Apply to all replicas")
		b.waitText("The new value applies")
	})
	b.runSubtest(t, "undo after a restart", func(t *testing.T) {
		previewUndoAfterRestart()
		b.click("Apply to all replicas")
		b.waitText("The change was undone")
		e2ekit.CheckResponseStatus(t, c, "/a", http.StatusMisdirectedRequest)
		checkSecret(t, "one")
	})
	b.runSubtest(t, "a change of only a secret is a conflict", func(t *testing.T) {
		b.open(c.Replicas[0].Admin, "/settings/change?key=shared.rules")
		b.fill(valueField, "- "+rule("mine"))
		applySettings(c, "rules: ["+rule("two")+"]")
		b.click("Preview change")
		b.waitText("Your change was not applied", "A diff does not show a changed secret")
		b.audit("secret-conflict")
	})
	b.runSubtest(t, "undo does not guess a secret", func(t *testing.T) {
		applySettings(c, "no_context_status: 404, rules: ["+rule("three")+"]")
		previewUndoAfterRestart()
		b.waitText("this replica no longer knows", "edit the setting and enter the secret")
		checkSecret(t, "three")
	})
}

func TestCheckConsoleHelpsWithTheFirstItemOfAList(t *testing.T) {
	t.Parallel()
	c, b := startOnSettings(t, "")
	admin := c.Replicas[0].Admin
	b.runSubtest(t, "examples", func(t *testing.T) {
		for _, key := range []string{"applications", "rules", "sites", "workers", "zones"} {
			b.open(admin, "/settings/change?key=shared."+key)
			b.waitText("one item per line, such as - {")
			example := mustEvalJS[string](b, "() => document.querySelector('.says .quiet code').textContent")
			b.fill(valueField, strings.Replace(example, "10.0.0.5:9000", e2ekit.FreeAddress(t), 1))
			b.click("Preview change")
			b.waitTrue("a diff", "() => document.querySelector('.difference .diff') !== null")
		}
	})
	b.runSubtest(t, "the form of the manual", func(t *testing.T) {
		b.open(admin, "/settings")
		b.click("Change… shared.rules")
		const start = "# Closed\nshared:\n  rules: # in order\n    - path_prefix: /shop/admin\n"
		b.fill(valueField, start+"      acton: reject")
		b.click("Preview change")
		b.waitText("Line 5: ")
		b.audit("first-rule")
		b.fill(valueField, start+"      action: reject")
		b.applyEdit()
		e2ekit.CheckResponseStatus(t, c, "/shop/admin", http.StatusNotFound)
	})
	b.runSubtest(t, "a reload asks before it discards text", func(t *testing.T) {
		for _, step := range []struct {
			path, button, field string
			asks                bool
		}{
			{"/settings", "Change… shared.rules", valueField, true},
			{"/workers", "Hold… app-1", "Reason (recorded in the history)", true},
			{"/workers", "", "Search", false},
		} {
			b.open(admin, step.path)
			if step.button != "" {
				b.click(step.button)
			}
			b.fill(step.field, "a")
			b.press("b")
			before := b.questions.Load()
			b.runActions(chromedp.Reload())
			if asked := b.questions.Load() > before; asked != step.asks {
				t.Errorf("after typing into %s, the browser has asked: %t", step.field, asked)
			}
		}
	})
}
