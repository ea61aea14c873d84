package sharedsettings

import (
	"maps"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func mustLoad(t *testing.T, text string) *config.Config {
	t.Helper()
	conf, err := config.LoadShared("q.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return conf
}

func TestDriftListsOnlyKeysThatTheFileSetsDifferently(t *testing.T) {
	cluster := func(text string) *fsm.State {
		return statetest.MustApply(t, emptyNewestState(), fsm.Command{Op: fsm.OpSettings, Settings: FromConfig(mustLoad(t, text).Shared, 5)})
	}
	changed, unchanged := cluster("shared: {no_context_status: 503, rules: [{path: /a, action: reject}]}"), cluster("shared: {no_context_status: 410}")
	status := mustLoad(t, "shared: {no_context_status: 410}")
	var drift Drift // the cases share its cache
	for _, c := range []struct {
		name  string
		conf  *config.Config
		state *fsm.State
		want  map[string]string
	}{
		{"equal", status, unchanged, nil},
		{"changed in the cluster", status, changed, map[string]string{"shared.no_context_status": "410 in its file, 503 in the cluster"}},
		{"any number of voters", mustLoad(t, "shared: {voters: auto}"), changed, nil},
		{"fewer voters", mustLoad(t, "shared: {voters: 1}"), changed, map[string]string{"shared.voters": "1 in its file, 5 in the cluster"}},
		{"equal rules", mustLoad(t, "shared: {rules: [{path: /a, action: reject}]}"), changed, nil},
	} {
		if got := drift.Keys(c.conf, c.state); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		cached := drift.settings.Load()
		if got := drift.Keys(c.conf, c.state); !maps.Equal(got, c.want) || cached == nil || drift.settings.Load() != cached {
			t.Errorf("%s: the second result, %q, is not the cached one", c.name, got)
		}
	}
}

func TestDriftOfWorkersEndsWithTheirRegistration(t *testing.T) {
	conf, state := mustLoad(t, "shared: {workers: [{name: a, url: 'http://a'}]}"), emptyNewestState()
	var drift Drift
	if got := drift.Keys(conf, state); len(got) != 1 || got["shared.workers"] == "" {
		t.Errorf("before the registration: %q", got)
	}
	if got := drift.Keys(conf, state.PreviewAll(BootstrapWorkerCommands(conf))); len(got) != 0 {
		t.Errorf("after the registration: %q", got)
	}
}
