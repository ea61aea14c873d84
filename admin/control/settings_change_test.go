package control_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/apitest"
)

const (
	postSettings = "POST /api/v1/settings"
	setStatus    = "shared: {no_context_status: 410}"
	addStatic    = `{"name": "s1", "url": "http://127.0.0.1:1", "hosts": ["s.example"]}`
)

func (a *testAPI) storedStatus() int { return a.Cluster.Current().Settings().NoContextStatus }

// interferingRaft runs a function between the planning of a change and its proposal.
type interferingRaft struct {
	control.Raft
	interfere func()
}

func (r interferingRaft) Propose(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
	r.interfere()
	return r.Raft.Propose(ctx, c)
}

func (r interferingRaft) ProposeAll(ctx context.Context, commands []fsm.Command) (uint64, error) {
	r.interfere()
	return r.Raft.ProposeAll(ctx, commands)
}

// beforeProposals runs a function before each proposal, and returns their number.
func (a *testAPI) beforeProposals(interfere func(attempt int)) (attempts *int) {
	attempts = new(0)
	a.control.Raft = interferingRaft{a.control.Raft, func() {
		*attempts++
		interfere(*attempts)
	}}
	return attempts
}

func TestSettingsChangeKeepsAConcurrentChange(t *testing.T) {
	a := newTestAPI(t, nil)
	attempts := a.beforeProposals(func(int) { a.Cluster.EditSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 77 }) })
	a.Call(postSettings, setStatus).WantStatus(200)
	apitest.WantEqual(t, "the requested setting", a.storedStatus(), 410)
	apitest.WantEqual(t, "the setting that was changed concurrently", a.Cluster.Current().Settings().MaxWorkers, 77)
	apitest.WantEqual(t, "attempts", *attempts, 2)
}

func TestNewWorkerDoesNotReplaceAConcurrentOne(t *testing.T) {
	a := newTestAPI(t, nil)
	other := openAPI(t, a.Cluster, nil)
	a.beforeProposals(func(int) {
		other.Call("POST /api/v1/workers", strings.Replace(addStatic, "s.example", "t.example", 1)).WantStatus(200)
	})
	apitest.WantContains(t, a.Call("POST /api/v1/workers", addStatic).WantError(409, "name").Detail, "s1 already exists")
	apitest.WantEqual(t, "the hosts", a.Cluster.Current().Node("s1").VHosts[0].Aliases, []string{"t.example"})
}

func TestSettingsChangeGivesUpAfterTenConflicts(t *testing.T) {
	a := newTestAPI(t, nil)
	attempts := a.beforeProposals(func(n int) { a.Cluster.EditSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 100 + min(n, 20) }) })
	apitest.WantEqual(t, "the detail", a.Call(postSettings, setStatus).WantError(409, "").Detail, fsm.GuardFailed)
	apitest.WantEqual(t, "attempts", *attempts, 10)
	apitest.WantEqual(t, "the setting", a.storedStatus(), 404)
}

func TestSettingsChangeIsNotRetriedAfterOtherErrors(t *testing.T) {
	for name, fail := range map[string]func(*apitest.Cluster){
		"a failed proposal": func(f *apitest.Cluster) { f.Down = errors.New("no leader") },
		"a lost quorum": func(f *apitest.Cluster) {
			f.EditSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 77 })
			f.ReadError = raftnode.ErrNoLeader
		},
	} {
		a := newTestAPI(t, nil)
		attempts := a.beforeProposals(func(int) { fail(a.Cluster) })
		a.Call(postSettings, setStatus).WantError(503, "")
		apitest.WantEqual(t, "attempts after "+name, *attempts, 1)
	}
}

func TestSettingsThatTheStateRejectsAreNotProposed(t *testing.T) {
	a := newTestAPI(t, nil)
	for _, query := range []string{"", "?dry_run=true", "?force=true"} {
		r := a.Call(postSettings+query, "shared: {workers: [{name: app-1, url: 'http://127.0.0.1:1', hosts: [s.example]}]}")
		apitest.WantContains(t, r.WantRejected(409, "").Detail, "app-1: ")
	}
}

func TestSettingsResponseDescribesTheChange(t *testing.T) {
	changes := []api.SettingChange{{Key: "shared.no_context_status", From: "404", To: "410"}}
	for _, c := range []struct {
		query, body string
		want        api.Settings
		stored      int
	}{
		{"", setStatus, api.Settings{Index: 7, Changes: changes, Unconfirmed: apitest.Unconfirmed}, 410},
		{"?dry_run=true", setStatus, api.Settings{Changes: changes, Unconfirmed: []string{}}, 404},
		{"", "shared: {no_context_status: 404}", api.Settings{Changes: []api.SettingChange{}, Unconfirmed: []string{}}, 404},
	} {
		a := newTestAPI(t, nil)
		got := apitest.Decode[api.Settings](a.Call(postSettings+c.query, c.body), 200)
		apitest.WantEqual(t, "the diff has the change", strings.Contains(got.Diff, "+  no_context_status: 410"), c.body == setStatus)
		c.want.BaseIndex = 7
		c.want.Diff = got.Diff
		c.want.Unmet = []string{}
		c.want.Doubts = []string{}
		apitest.WantEqual(t, c.query+c.body, got, c.want)
		apitest.WantEqual(t, "the stored setting", a.storedStatus(), c.stored)
	}
}

// The CLI prints the doubts, and finds the warnings about its file itself, so they must stay apart.
func TestDoubtsAreReportedForAChangeOrADryRun(t *testing.T) {
	const body = "shared: {applications: [{context: /shpo, min_workers: 1}]}\nlgo: {}"
	a := newTestAPI(t, nil)
	for _, c := range []struct {
		query  string
		doubts int
	}{{"", 1}, {"", 0}, {"?dry_run=true", 1}} {
		got := apitest.Decode[api.Settings](a.Call(postSettings+c.query, body), 200)
		apitest.WantEqual(t, "the doubts and the warnings", []int{len(got.Doubts), len(got.Warnings)}, []int{c.doubts, 1})
	}
}

func TestChangedRulesReportUnmetRequirementsExceptOnAWitness(t *testing.T) {
	for want, listeners := range [][]config.TrafficListener{nil, {{Address: ":8080"}}} {
		local := new(config.Config)
		local.Traffic.Listeners = listeners
		a := newTestAPI(t, func(c *admin.Config) { c.Control.LocalConfig = func() *config.Config { return local } })
		got := apitest.Decode[api.Settings](a.Call(postSettings, "shared: {rules: [{ports: [8443], action: reject}]}"), 200)
		apitest.WantEqual(t, "unmet requirements", len(got.Unmet), want)
	}
}

func TestStaticWorkersChangeTogetherWithTheSettings(t *testing.T) {
	for _, c := range []struct{ query, keys, want string }{
		{"?reason=sold", ", no_context_status: 410", "SETTINGS (sold) DROP (not in shared.workers) "},
		{"?reason=sold", "", "DROP (sold) "},
		{"", "", "DROP (not in shared.workers) "},
	} {
		a := newTestAPI(t, nil)
		a.Call(postSettings, "shared: {workers: ["+addStatic+"]}").WantStatus(200)
		r := a.Call(postSettings+c.query, "shared: {workers: []"+c.keys+"}")
		result := apitest.Decode[api.Settings](r, 200)
		apitest.WantEqual(t, "the last change", result.Changes[len(result.Changes)-1].Key, "shared.workers[s1]")
		apitest.WantEqual(t, "the impact", result.Impact, []string{"s.example/"})
		got := ""
		for _, command := range r.Commands {
			got += fmt.Sprintf("%s (%s) ", command.Op, command.Reason)
		}
		apitest.WantEqual(t, r.Request, got, c.want)
	}
}

func TestInvalidSettingsRequestChangesNothing(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call(postSettings+"?reason=a%0Ab", setStatus).WantRejected(400, "reason")
	a.Call(postSettings+"?if_index=", setStatus).WantRejected(400, "if_index")
	a.Call(postSettings+"?if_index=4", setStatus).WantRejected(409, "")
	a.Call(postSettings+"?revert_to=", "").WantRejected(400, "revert_to")
	a.Call(postSettings+"?revert_to=3", setStatus).WantRejected(400, "revert_to")
	a.Call(postSettings+"?revert_to=3", "").WantRejected(503, "")
	a.Call(postSettings, "shared: {no_context_status: 7}").WantRejected(400, "shared.no_context_status")
	a.Call(postSettings+"?prune=true", "{}").WantRejected(400, "shared")
	a.Call(postSettings+"?prune=true", "{", "Content-Type", "application/json").WantRejected(400, "")
}

func TestPruneResetsTheOmittedSettings(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call(postSettings, "\ufeff"+setStatus).WantStatus(200)
	for _, c := range []struct {
		query string
		want  int
	}{{"?prune=false", 410}, {"?prune=true", 404}} {
		a.Call(postSettings+c.query, "shared: {unavailable_status: 502}").WantStatus(200)
		apitest.WantEqual(t, c.query, a.storedStatus(), c.want)
	}
}

// withHistory has setStatus at every moment.
type withHistory struct{ control.Observer }

func (withHistory) SettingsTextAt(string) ([]byte, []string, error) {
	return []byte(setStatus), []string{"secrets are kept"}, nil
}

func TestRevertAppliesEarlierSettingsWithTheirWarnings(t *testing.T) {
	a := newTestAPI(t, func(c *admin.Config) {
		withTokens(c)
		c.Control.Observer = withHistory{c.Control.Observer}
	})
	a.CallAs("view", postSettings+"?revert_to=3&dry_run=true", "").WantRejected(400, "revert_to")
	apitest.WantEqual(t, "doubts", apitest.Decode[api.Settings](a.CallAs("admin", postSettings+"?revert_to=3", ""), 200).Doubts, []string{"secrets are kept"})
	apitest.WantEqual(t, "the setting", a.storedStatus(), 410)
}

func TestChangeOfSitesWithAnImpactNeedsForce(t *testing.T) {
	const body = "shared: {serve_without_site: true, sites: [{hosts: [crm.example], balancer: other}]}"
	a := newTestAPI(t, nil)
	a.Cluster.AddWorker(t, "crm", "crm", "crm.example", "/crm")
	refusal := a.Call(postSettings, body).WantRejected(409, "")
	apitest.WantContains(t, refusal.Detail, "crm.example/crm")
	apitest.WantContains(t, refusal.Hint, "--force")
	for _, query := range []string{"?dry_run=true", "?force=true"} {
		got := apitest.Decode[api.Settings](a.Call(postSettings+query, body), 200)
		apitest.WantEqual(t, query, got.Impact, []string{"crm.example/crm"})
		apitest.WantEqual(t, "it needs --force", got.NeedsForce, query == "?dry_run=true")
	}
}

func TestFileRemovesAnAddedWorkerOnlyOnceItHasListedIt(t *testing.T) {
	const none, listed = "shared: {workers: []}", "shared: {workers: [" + addStatic + "]}"
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/workers", addStatic).WantStatus(200)
	a.Call("POST /api/v1/workers?replace=true", strings.Replace(addStatic, "}", `, "load": 50}`, 1)).WantStatus(200)
	a.Call("POST /api/v1/workers?replace=true", addStatic).WantStatus(200)
	added := a.Cluster.Current()
	apitest.WantContains(t, a.Call(postSettings, none).WantRejected(409, "shared.workers").Detail, "s1 would be removed")
	a.Call(postSettings, setStatus).WantStatus(200)
	a.Call(postSettings+"?force=true", none).WantStatus(200)

	a.Cluster.Reset(added)
	apitest.WantEqual(t, "the changes", len(apitest.Decode[api.Settings](a.Call(postSettings, listed), 200).Changes), 0)
	a.Call("POST /api/v1/workers?replace=true", strings.Replace(addStatic, "}", `, "load": 50}`, 1)).WantStatus(200)
	a.Call(postSettings, none).WantStatus(200)
}

func TestWorkerCanBeAddedBeforeTheUpgradeIsFinalized(t *testing.T) {
	openAPI(t, apitest.NewClusterAt(t, fsm.MinSchema), nil).Call("POST /api/v1/workers", addStatic).WantStatus(200)
}

func TestPrintedWorkerForAllHostsCanBeAppliedBesideANamedSite(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/workers", `{"name": "login", "url": "http://127.0.0.1:1", "hosts": ["*"], "contexts": ["/login"]}`).WantStatus(200)
	keys := sharedsettings.Describe(a.Cluster.Current(), fsm.OrdinaryValues)
	printed := keys[slices.IndexFunc(keys, func(k api.SharedKey) bool { return k.Key == "shared.workers" })].Value
	a.Call("DELETE /api/v1/workers/login", "").WantStatus(200)
	a.Call(postSettings, "shared:\n  workers:\n    "+printed).WantStatus(200)
}
