package config

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/sys/unix"
)

// rulesFile returns a configuration with n rules. If the wrong argument is true, the rules lack
// their target and are therefore invalid.
func rulesFile(n int, wrong bool) string {
	if n == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("shared:\n  rules:\n")
	for i := range n {
		to := fmt.Sprintf(", to: 'https://n%d.example/'", i)
		if wrong {
			to = ""
		}
		fmt.Fprintf(&b, "    - {hosts: [h%d.example], path_prefix: /p%d, action: redirect%s}\n", i, i, to)
	}
	return b.String()
}

// oneHostFile returns a configuration with n redirects for one host.
func oneHostFile(n int) string {
	return regexp.MustCompile(`h\d+\.example\], path_prefix`).ReplaceAllString(rulesFile(n, false), "shop.example], path")
}

// ruleVariables returns environment variables that define n rules.
func ruleVariables(n int) (env []string) {
	for i := range n {
		env = append(env, fmt.Sprintf("QUORATE_SHARED__RULES__%d__ACTION=redirect", i), fmt.Sprintf("QUORATE_SHARED__RULES__%d__TO=/p%d", i, i))
	}
	return env
}

// Loading time is linear in the number of rules: eight times as many rules cost about eight times
// as much, not 64 times. The test measures this thread's CPU time, which other processes barely
// affect.
func TestLoadTimeIsLinearInRules(t *testing.T) {
	testenv.SkipIfShort(t)
	const few, times = 250, 8
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	chdirToFixtures(t)
	all := func(file, env int, wrong bool) func() {
		writeTestFile(t, fmt.Sprintf("%d.yaml", file), rulesFile(file, wrong), 0o644)
		return func() {
			c, err := Load(Source{File: fmt.Sprintf("%d.yaml", file), Env: ruleVariables(env)})
			if wrong && err != nil {
				_ = err.Error()
			} else if err == nil {
				err = c.Effective(io.Discard)
			}
			if wrong != (err != nil) {
				t.Errorf("%d rules: %v", file, err)
			}
		}
	}
	for what, run := range map[string]func(n int) func(){
		"in a file":            func(n int) func() { return all(n, 0, false) },
		"with errors":          func(n int) func() { return all(n, 0, true) },
		"in the environment":   func(n int) func() { return all(0, n, false) },
		"in a file and by env": func(n int) func() { return all(n, n, false) },
		"that restrict paths after routes for hosts": func(n int) func() {
			var b strings.Builder
			b.WriteString("shared:\n  rules:\n")
			for i := range n / 2 {
				fmt.Fprintf(&b, "    - {hosts: [h%d.example], action: route}\n", i)
			}
			for i := range n / 2 {
				fmt.Fprintf(&b, "    - {path_prefix: /p%d, allow_clients: [10.0.0.0/8]}\n", i)
			}
			return func() {
				if c, err := LoadShared("q.yaml", []byte(b.String())); err != nil || len(c.Warnings) > 0 {
					t.Error(err, c.Warnings)
				}
			}
		},
		"of one host": func(n int) func() {
			text := []byte(oneHostFile(n))
			return func() {
				if c, err := LoadShared("q.yaml", text); err != nil || len(c.Warnings) > 0 {
					t.Error(err, c.Warnings)
				}
			}
		},
	} {
		small, large := threadCPUTime(t, run(few)), threadCPUTime(t, run(few*times))
		ratio := float64(large) / float64(small)
		t.Logf("figure: rules %s: %d take %s, %d take %s: %.1f times", what, few, small, few*times, large, ratio)
		if ratio > 3*times {
			t.Errorf("rules %s: %d times as many cost %.1f times as much", what, times, ratio)
		}
	}
}

// threadCPUTime returns the lowest CPU time of this thread over three calls of run. It turns off the
// garbage collector, which only large inputs start, and which does more of its work in this thread on a busy host.
func threadCPUTime(t *testing.T, run func()) time.Duration {
	t.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	used := func() time.Duration {
		var now unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now); err != nil {
			t.Fatal(err)
		}
		return time.Duration(now.Nano())
	}
	least := time.Hour
	for range 3 {
		runtime.GC()
		before := used()
		run()
		least = min(least, used()-before)
	}
	return least
}
