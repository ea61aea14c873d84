package admin

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/apidoc"
	"github.com/quorate/quorate/test/apitest"
	"github.com/quorate/quorate/test/golden"
)

// allEndpoints returns the endpoints that a server serves.
func allEndpoints(t *testing.T) (all []endpoint.Description) {
	for _, rt := range newTestAPI(t, nil).apiRoutes() {
		all = append(all, rt.endpoint)
	}
	return all
}

func TestGeneratedDocumentationIsCurrent(t *testing.T) {
	settings, err := apidoc.SettingsSchema("../deploy/quorate.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	docs, err := apidoc.Load(apidoc.Source{
		Root: "..", Package: reflect.TypeFor[api.Status]().PkgPath(), Endpoints: allEndpoints(t),
		Names: map[reflect.Type]string{
			reflect.TypeFor[api.TrafficHistory](): "TrafficHistory",
			reflect.TypeFor[api.History]():        "History",
			reflect.TypeFor[api.Happening]():      "HistoryItem",
			reflect.TypeFor[api.Self]():           "ThisReplica",
			reflect.TypeFor[api.WorkerSums]():     "WorkerSummary",
			reflect.TypeFor[api.ReplicaHour]():    "ReplicaTraffic",
			reflect.TypeFor[api.WorkerHour]():     "WorkerTraffic",
			reflect.TypeFor[api.Added]():          "AddedWorker",
			reflect.TypeFor[api.Dropped]():        "RemovedWorker",
			reflect.TypeFor[api.Removed]():        "RemovedReplica",
			reflect.TypeFor[api.Settings]():       "SettingsResult",
			reflect.TypeFor[api.SharedKeys]():     "SharedSettings",
			reflect.TypeFor[api.SharedKey]():      "SharedSetting",
			reflect.TypeFor[api.Moment]():         "PointInTime",
			reflect.TypeFor[api.Forgotten]():      "ForgottenOutage",
			reflect.TypeFor[api.Missing]():        "MissingNames",
			reflect.TypeFor[api.Formed]():         "FormedCluster",
			reflect.TypeFor[api.Restored]():       "RestoreResult",
			reflect.TypeFor[api.Finalized]():      "FinalizeResult",
			reflect.TypeFor[api.Why]():            "RoutingDecision",
			reflect.TypeFor[api.Step]():           "RoutingStep",
			reflect.TypeFor[api.DrainClient]():    "DrainClient",
			reflect.TypeFor[overload.Usage]():     "ConcurrencyUsage",
			reflect.TypeFor[requestlog.Result]():  "RequestList",
			reflect.TypeFor[requestlog.Request](): "RequestRecord",
			reflect.TypeFor[requestlog.Missing](): "MissingReplica",
		},
		BodySchemas: map[string]map[string]any{api.ChangeSettings.Name: settings},
		CommonInRequests: map[string]string{
			"dry_run": "Only reports what would change",
			"reason":  "One line of text for the history",
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	description, err := docs.OpenAPI()
	if err != nil {
		t.Fatal(err)
	}
	golden.File(t, "openapi.json", description)
	golden.Section(t, "../docs/api.md", "<!-- error codes, generated from internal/endpoint -->", apidoc.ErrorCodes())
	golden.Section(t, "../docs/api.md", "<!-- reference, generated from admin/api/endpoints.go -->", docs.Reference())
}

func TestDescriptionIsServedWithoutAToken(t *testing.T) {
	r := newTestAPI(t, withTokens).Call("GET /api/v1/openapi.json", "")
	description := apitest.Decode[struct {
		OpenAPI string
		Paths   map[string]any
	}](r, 200)
	apitest.WantEqual(t, "the version", description.OpenAPI, "3.1.0")
	apitest.WantEqual(t, "the media type", r.Header().Get("Content-Type"), "application/json")
	for _, e := range allEndpoints(t) {
		if description.Paths[e.Path] == nil {
			t.Errorf("the description lacks %s", e.Path)
		}
	}
}

// The router relies on these properties of a declaration.
func TestDeclarationsAreConsistent(t *testing.T) {
	for _, e := range allEndpoints(t) {
		names := func(in endpoint.Location) (list []string) {
			for _, f := range endpoint.FieldsIn(e.Request, in) {
				list = append(list, f.Name)
			}
			return list
		}
		if hasDryRun := slices.Contains(names(endpoint.InQuery), endpoint.DryRunParameter); hasDryRun != (e.DryRunRole != "") {
			t.Errorf("%s: a DryRunRole and a field for dry_run require each other", e.Name)
		}
		var wildcards []string
		if name := endpoint.Wildcard(e.Path); name != "" {
			wildcards = []string{name}
		}
		apitest.WantEqual(t, "the path fields of "+e.Name, names(endpoint.InPath), wildcards)
		if !e.Changes() {
			continue
		}
		for _, f := range endpoint.Fields(e.Request) {
			if f.In != endpoint.InJSON && f.Struct.Tag.Get("json") != "-" {
				t.Errorf(`%s: without the tag json:"-", the body could set %s`, e.Name, f.Struct.Name)
			}
		}
	}
}

func TestDescriptionHasTheSharedSettingsWithoutDefaults(t *testing.T) {
	description := apitest.Decode[struct {
		Paths map[string]map[string]struct{ RequestBody json.RawMessage }
	}](newTestAPI(t, withTokens).Call("GET /api/v1/openapi.json", ""), 200)
	body := string(description.Paths[api.ChangeSettings.Path]["post"].RequestBody)
	for key, want := range map[string]bool{`"no_context_status":`: true, `"path_prefix":`: true, `"data_dir":`: false, `"default":`: false} {
		apitest.WantEqual(t, key, strings.Contains(body, key), want)
	}
}
