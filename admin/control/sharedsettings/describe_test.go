package sharedsettings

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// Rules and static workers are listed in configuration file form, with secrets masked.
func TestSettingsListMasksSecrets(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{{PathPrefix: "/api", RequestHeaders: fsm.HeaderChanges{Set: []fsm.Header{{Name: "Authorization", Value: "hunter2"}}}}}
	commands := []fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}, {Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}}
	for _, c := range RegistrationCommands(config.Worker{Name: "api-1", URL: "http://10.0.0.5:9000", Contexts: []string{"/api"}, Load: 100}, nil) {
		c.Origin = fsm.FromOperator
		commands = append(commands, c)
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 1, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		if r.Code != fsm.OK {
			t.Fatalf("%s: %s", commands[i].Op, r.Mess)
		}
	}
	var shown Descriptions
	for range 2 { // the second result comes from the cache
		keys := map[string]api.SharedKey{}
		for _, k := range shown.Get(state, fsm.OrdinaryValues) {
			keys[k.Key] = k
		}
		if k := keys["shared.rules"]; !k.Secrets || !k.List || strings.Contains(k.Value, "hunter") || !strings.HasPrefix(k.Value, "- {path_prefix: /api, ") {
			t.Errorf("%+v", k)
		}
		if k := keys["shared.workers"]; k.Secrets || k.Value != `- {name: api-1, url: http://10.0.0.5:9000, contexts: [/api], hosts: ["*"]}`+"\n" {
			t.Errorf("%+v", k)
		}
		if k := keys["shared.no_context_status"]; k.Value != "404" || k.Default != "404" || k.Takes != "400 to 599" || k.Meaning == "" {
			t.Errorf("%+v", k)
		}
	}
}

func TestDescriptionsFollowSettingsAndWorkers(t *testing.T) {
	changed := replaceSettings(t, emptyNewestState(), "shared: {no_context_status: 410}")
	withWorker := changed.PreviewAll(BootstrapWorkerCommands(mustLoad(t, "shared: {workers: [{name: a, url: 'http://a'}]}")))
	var shown Descriptions
	for i, state := range []*fsm.State{emptyNewestState(), changed, withWorker} {
		if !reflect.DeepEqual(shown.Get(state, fsm.OrdinaryValues), Describe(state, fsm.OrdinaryValues)) {
			t.Errorf("the description of state %d is stale", i)
		}
	}
}
