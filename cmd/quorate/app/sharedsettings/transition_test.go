package sharedsettings

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestRoundRobinIsStoredOnlyAfterTheFinalization(t *testing.T) {
	text := []byte("shared: {applications: [{context: /shop, balancing: round_robin}]}")
	unfinalized, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.AutomaticSchema})
	settings, _, err := new(Bodies).Merge(text, unfinalized.Settings(), true)
	if err != nil {
		t.Fatal(err)
	}
	apply := fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: InTransition(settings)}
	if why := unfinalized.NotYet(&apply); why != "" || !settings.Applications[0].IgnoresLag {
		t.Fatalf("refusal %q, and the original is now %+v", why, settings.Applications)
	}
	stored, _ := fsm.Preview(unfinalized, apply)
	conf, err := loadBody(text)
	if err != nil {
		t.Fatal(err)
	}
	var drift Drift
	if keys := drift.Keys(conf, stored); len(keys) != 0 {
		t.Errorf("before the finalization, the file differs: %v", keys)
	}
	if keys := drift.Keys(conf, withNewestSchema(stored)); len(keys) != 1 {
		t.Errorf("after the finalization, the differences are %v", keys)
	}
}
