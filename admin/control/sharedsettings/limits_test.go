package sharedsettings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// POST /api/v1/settings rejects a change that exceeds a limit with the same message as `quorate
// config check`.
func TestAPINamesTheLimit(t *testing.T) {
	settings := fsm.DefaultSettings()
	rules := "shared:\n  rules:\n  - &r {error_pages: {503: " + strings.Repeat("a", 60_000) + "}}\n" + strings.Repeat("  - *r\n", 40)
	var bodies Bodies
	if _, _, err := bodies.Merge([]byte(rules), &settings, false); !strings.Contains(fmt.Sprint(err), "size limit of 2 MiB") {
		t.Errorf("large rules: %v", err)
	}
	if err := bodies.Check([]byte(rules), false); !strings.Contains(fmt.Sprint(err), "size limit of 2 MiB") {
		t.Errorf("check of large rules: %v", err)
	}
	settings.MaxWorkers = 1
	workers := "shared: {workers: [{name: a, url: 'http://a'}, {name: b, url: 'http://b'}]}"
	if _, _, err := new(Bodies).PlanStaticWorkers([]byte(workers), emptyNewestState(), &settings); !strings.Contains(fmt.Sprint(err), "exceed shared.limits.workers") {
		t.Errorf("too many workers: %v", err)
	}
}

func TestWorkersMustFitIntoOneEntry(t *testing.T) {
	text := "shared:\n  workers:\n  - {name: w, url: 'http://w', contexts: &c ["
	for i := range 100 {
		text += fmt.Sprintf("/%d%s, ", i, strings.Repeat("a", 1000))
	}
	text += "]}\n"
	for i := range 45 {
		text += fmt.Sprintf("  - {name: w%d, url: 'http://w%d', contexts: *c}\n", i, i)
	}
	c, err := config.LoadShared("q.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckShared(c); !strings.Contains(fmt.Sprint(err), "size limit of 4 MiB") {
		t.Errorf("got %v", err)
	}
}

func TestCheckReportsWhatOnlyTheStateRejects(t *testing.T) {
	conf := mustLoad(t, "shared: {workers: [{name: a, url: 'http://a'}, {name: b, url: 'http://b'}]}")
	conf.Shared.Workers[1].Load = 101 // loading a file would reject this
	if err := CheckShared(conf); !strings.Contains(fmt.Sprint(err), "the cluster would reject this configuration: b: ") {
		t.Errorf("got %v", err)
	}
}
