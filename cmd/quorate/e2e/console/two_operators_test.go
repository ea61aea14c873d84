//go:build check

package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// interleavings returns every order in which operators 0 and 1 can take the given numbers of steps.
func interleavings(first, second int) (orders [][]int) {
	if first == 0 || second == 0 {
		return [][]int{append(slices.Repeat([]int{0}, first), slices.Repeat([]int{1}, second)...)}
	}
	for _, rest := range interleavings(first-1, second) {
		orders = append(orders, append([]int{0}, rest...))
	}
	for _, rest := range interleavings(first, second-1) {
		orders = append(orders, append([]int{1}, rest...))
	}
	return orders
}

// startTwoOperators opens a page in two browsers, of which one uses the leader and one a follower.
func startTwoOperators(t *testing.T, c *e2ekit.Cluster, path string) [2]*tab {
	t.Helper()
	tabs := [2]*tab{startBrowser(t), startBrowser(t)}
	tabs[0].open(c.Replicas[c.LeaderIndex()].Admin, path)
	tabs[1].open(c.Replicas[c.FollowerIndex()].Admin, path)
	return tabs
}

// waitEither waits until the page shows the success or one of the refusals, and reports whether it is the success.
func (b *tab) waitEither(success string, refusals ...string) (succeeded bool) {
	b.t.Helper()
	b.waitFor(fmt.Sprintf("%q or %q", success, refusals), func() error {
		shown, err := b.visibleText()
		succeeded = strings.Contains(shown, success)
		isRefused := slices.ContainsFunc(refusals, func(text string) bool { return strings.Contains(shown, text) })
		if err == nil && !succeeded && !isRefused {
			err = errors.New("the page shows neither")
		}
		return err
	})
	return succeeded
}

// Each operator opens the rules and adds one, previews, and applies. One who gets a conflict starts
// again from the current value.
func TestCheckConsoleLosesNoChangeInAnyOrder(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	tabs := startTwoOperators(t, c, "/settings")
	rules := [2]string{"- {path_prefix: /first, action: reject}", "- {path_prefix: /second, action: reject}"}
	const conflict = "Your change was not applied"
	for _, order := range interleavings(3, 3) {
		applySettings(c, "rules: []")
		var steps [2]int
		var typed [2]string
		var hasConflict [2]bool
		for _, who := range order {
			b := tabs[who]
			steps[who]++
			switch {
			case steps[who] == 1:
				b.click("Change… shared.rules")
				typed[who] = b.editorText() + rules[who]
				b.fill(valueField, typed[who])
			case steps[who] == 2:
				b.click("Preview change")
				hasConflict[who] = !b.waitEither("Apply to all replicas", conflict)
			case !hasConflict[who]:
				b.click("Apply to all replicas")
				hasConflict[who] = !b.waitEither("The new value applies", conflict)
			}
		}
		if hasConflict[0] && hasConflict[1] {
			t.Fatalf("order %v: both changes were refused", order)
		}
		for who, b := range tabs {
			if hasConflict[who] {
				if got := b.editorText(); got != typed[who] {
					t.Errorf("order %v: operator %d has typed %q, and is left with %q", order, who, typed[who], got)
				}
				b.click("Edit the current value")
				b.fill(valueField, b.editorText()+rules[who])
				b.applyEdit()
			}
			b.click("Close")
		}
		if err := errors.Join(expectOutput(c, 0, "/first", "config", "print", "--cluster"), expectOutput(c, 0, "/second", "config", "print", "--cluster")); err != nil {
			t.Fatalf("order %v has lost a change: %v", order, err)
		}
	}
}

// Both operators edit one line, and retype its secrets as they were when they opened the editor. Each
// changes one of two parts of a redirect's target.
func TestCheckConsoleLosesNoSecretInAnyOrder(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	tabs := startTwoOperators(t, c, "/settings")
	const conflict = "Your change was not applied"
	for _, target := range []string{"/%s/?keyword=%s", "/shop/?token=%s&keyword=%s"} {
		rule := func(parts [2]string) string {
			return fmt.Sprintf(`{path_prefix: /find, action: redirect, to: "`+target+`"}`, parts[0], parts[1])
		}
		for _, order := range interleavings(3, 3) {
			applied := [2]string{"old", "old"}
			applySettings(c, "rules: ["+rule(applied)+"]")
			edit := func(who int) {
				typed := applied
				typed[who] = "new"
				tabs[who].fill(valueField, "- "+rule(typed))
			}
			var steps [2]int
			var hasConflict [2]bool
			for _, who := range order {
				b := tabs[who]
				steps[who]++
				switch {
				case steps[who] == 1:
					b.click("Change… shared.rules")
					edit(who)
				case steps[who] == 2:
					b.click("Preview change")
					hasConflict[who] = !b.waitEither("Apply to all replicas", conflict)
				case !hasConflict[who]:
					b.click("Apply to all replicas")
					hasConflict[who] = !b.waitEither("The new value applies", conflict)
					if !hasConflict[who] {
						applied[who] = "new"
					}
				}
			}
			if hasConflict[0] && hasConflict[1] {
				t.Fatalf("%s, order %v: both changes were refused", target, order)
			}
			for who, b := range tabs {
				if hasConflict[who] {
					b.click("Edit the current value")
					edit(who)
					b.applyEdit()
				}
				b.click("Close")
			}
			got := e2ekit.Fetch(t, c.Replicas[c.LeaderIndex()].Traffic, "/find").Header.Get("Location")
			if !strings.HasSuffix(got, fmt.Sprintf(target, "new", "new")) {
				t.Fatalf("order %v has lost a change: the redirect leads to %s", order, got)
			}
		}
	}
}

// Each operator opens the dialog and confirms it, after it has shown the latest state.
func TestCheckConsoleSkipsNoStepInAnyOrder(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartInDomain("blue1")
	c.Must(expectOutput(c, 0, "green", "rollout", "start", "/shop", "--to", "green", "--steps", "10,20,30,40,50,60,70,80,90,100", "--manual", "--no-wait"))
	c.StartInDomain("green1")
	c.Must(expectOutput(c, 0, "10%", "rollout", "promote", "/shop"))
	tabs := startTwoOperators(t, c, "/rollouts")
	percent := 10
	for _, order := range interleavings(2, 2) {
		var seen [2]int // the percentage at which each dialog was opened
		for _, who := range order {
			b := tabs[who]
			b.waitText(fmt.Sprintf("%d%% of new sessions", percent))
			if seen[who] == 0 {
				seen[who] = percent
				b.click("Promote…")
				b.waitText("Equivalent command")
				continue
			}
			b.waitText(fmt.Sprintf("The rollout is running at %d%%", percent))
			b.click(fmt.Sprintf("Promote to %d%%", seen[who]+10))
			if seen[who] == percent {
				percent += 10
				b.waitTextGone("Equivalent command")
			} else {
				b.waitText("Nothing was changed", fmt.Sprintf("The rollout is now running at %d%%", percent))
			}
			if err := expectOutput(c, 0, fmt.Sprintf("running at %d%%", percent), "rollout", "status"); err != nil {
				t.Fatalf("order %v: want %d%%: %v", order, percent, err)
			}
			b.click("Close")
		}
	}
}
