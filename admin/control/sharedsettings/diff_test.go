package sharedsettings

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
	"pgregory.net/rapid"
)

// replaceSettings applies a configuration as `config apply --prune` does.
func replaceSettings(t *testing.T, s *fsm.State, text string) *fsm.State {
	t.Helper()
	whole, err := new(Bodies).Complete([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	next, _, err := new(Bodies).Merge(whole, s.Settings(), true)
	if err != nil {
		t.Fatalf("%v\n%s", err, whole)
	}
	workers, _, err := new(Bodies).PlanStaticWorkers(whole, s, next)
	if err != nil {
		t.Fatal(err)
	}
	return statetest.MustApply(t, s, append([]fsm.Command{{Op: fsm.OpSettings, Settings: next}}, workers...)...)
}

// someSettings draws a configuration. Each value says where it is, as in v7x2, and secrets start with "hush".
func someSettings(r *rapid.T) string {
	value := func(place int) string { return fmt.Sprintf("v%dx%d", place, rapid.IntRange(0, 2).Draw(r, "value")) }
	some := func(templates ...string) (list []string) {
		for _, i := range rapid.Permutation([]int{0, 1, 2, 3}).Draw(r, "order")[:rapid.IntRange(0, 4).Draw(r, "length")] {
			item := templates[i%len(templates)]
			for k := 0; strings.Contains(item, "?"); k++ {
				item = strings.Replace(item, "?", value(len(item)*100+i*10+k), 1)
			}
			list = append(list, strings.ReplaceAll(item, "#", fmt.Sprint(i)))
		}
		return list
	}
	keys := []string{
		"default_balancer: " + value(1),
		"affinity: {cookie: " + value(2) + "}",
		"rules: [" + strings.Join(some(
			`{hosts: [?.example], request_headers: {set: {Authorization: hush?, X-A: ?}}}`,
			`{path_prefix: /?, rewrite_query: "a=?&token=hush?"}`,
			`{when: [{header: X-Token, equals: hush?}], error_pages: {"503": "?\nline"}}`,
			`{path: /?, ajp_attributes: {secret_key: hush?}, request_header_files: {X-Key: /etc/?}}`), ", ") + "]",
		"applications: [" + strings.Join(some(`{context: /app#, health_check: {path: /app#/?, headers: {Cookie: hush?}}}`), ", ") + "]",
		"workers: [" + strings.Join(some(`{name: w#, url: "http://?.example:80", contexts: [/?]}`), ", ") + "]",
	}
	return "shared: {voters: 1, " + strings.Join(rapid.SliceOfDistinct(rapid.SampledFrom(keys), rapid.ID).Draw(r, "keys"), ", ") + "}"
}

func TestDiffShowsEveryChangeAndRevertUndoesIt(t *testing.T) {
	values := regexp.MustCompile(`(hush)?v\d+x\d`)
	rapid.Check(t, func(r *rapid.T) {
		texts := [2]string{someSettings(r), someSettings(r)}
		a := replaceSettings(t, emptyNewestState(), texts[0])
		b := replaceSettings(t, a, texts[1])
		diff := Diff(a, b, fsm.OrdinaryValues)
		if strings.Contains(diff, "hush") {
			r.Fatalf("a secret is shown:\n%s", diff)
		}
		for i, sign := range []string{"-", `\+`} {
			for _, v := range values.FindAllString(texts[i], -1) {
				shown := v
				if strings.HasPrefix(v, "hush") {
					shown = `\*`
				}
				if !strings.Contains(texts[1-i], v) && !regexp.MustCompile(`(?m)^`+sign+`.*`+shown).MatchString(diff) {
					r.Fatalf("%s is missing:\n%s", v, diff)
				}
			}
		}
		back := replaceSettings(t, b, string(ToConfigWithWorkers(a.Settings(), a).Text()))
		if left := Diff(a, back, fsm.OrdinaryValues); left != "" || len(a.Settings().Differences(back.Settings())) > 0 {
			r.Fatalf("after the revert:\n%s", left)
		}
	})
}

func TestDiffOfTenThousandRules(t *testing.T) {
	state := func(change func([]fsm.Rule) []fsm.Rule) *fsm.State {
		s := fsm.DefaultSettings()
		for i := range 9999 {
			s.Rules = append(s.Rules, fsm.Rule{Hosts: []string{fmt.Sprint("h", i/100)}, PathPrefix: fmt.Sprint("/p", i%100), Status: 404, AllowClients: []string{"10.0.0.0/8"}})
		}
		s.Rules = change(s.Rules)
		return statetest.MustApply(t, emptyNewestState(), fsm.Command{Op: fsm.OpSettings, Settings: &s})
	}
	before := state(func(r []fsm.Rule) []fsm.Rule { return r })
	for name, c := range map[string]struct {
		change func([]fsm.Rule) []fsm.Rule
		want   int // changed lines
	}{
		"changed": {func(r []fsm.Rule) []fsm.Rule { r[5000].AllowClients = []string{"all"}; return r }, 2},
		"inserted": {func(r []fsm.Rule) []fsm.Rule {
			return append([]fsm.Rule{{PathPrefix: "/new", Status: 404, Compress: new(true)}}, r...)
		}, 2},
		"moved": {func(r []fsm.Rule) []fsm.Rule { return append(r[1:], r[0]) }, 6},
	} {
		after, began := state(c.change), time.Now()
		diff := Diff(before, after, fsm.OrdinaryValues)
		t.Logf("figure: one of 10,000 rules %s: %d lines in %s", name, strings.Count(diff, "\n"), time.Since(began).Round(time.Millisecond))
		if got := len(regexp.MustCompile(`(?m)^[-+] `).FindAllString(diff, -1)); got != c.want {
			t.Errorf("%s: %d changed lines, want %d:\n%s", name, got, c.want, diff[:min(len(diff), 2000)])
		}
	}
}
