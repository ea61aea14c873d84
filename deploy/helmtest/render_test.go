//go:build check

package helmtest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestChartRenders(t *testing.T) {
	run(t, "helm lint --strict ../helm --values testdata/workers.yaml")
	if out := run(t, "helm template ../helm --values testdata/workers.yaml --set serviceMonitor.enabled=true,existingSecret=mine"); !strings.Contains(out, "kind: ServiceMonitor") || strings.Contains(out, "kind: Secret") {
		t.Errorf("want a ServiceMonitor and no Secret:\n%s", out)
	}
	for values, want := range map[string]bool{"replicas=3": false, "finalize=true": true} {
		if out := run(t, "helm template ../helm --values testdata/workers.yaml --set %s", values); strings.Contains(out, ", --finalize]") != want {
			t.Errorf("with %s, want --finalize: %t, in:\n%s", values, want, out)
		}
	}
	for _, values := range []string{"replicas=2", "replica=3", "image.tags=1", "recoverFrom=3", "recoverFrom=0,persistence.enabled=false",
		"openShift=yes", "topologySpreadConstraints=yes", "podSecurityContext=1", "extraEnv.A=b", "extraVolumeMounts[0].name=a",
		"config.admin.tls.cert_file=/c,config.admin.tls.client_auth=require"} {
		if _, err := try("helm template ../helm --values testdata/workers.yaml --set %s", values); err == nil {
			t.Errorf("%s was accepted", values)
		}
	}
}

// The StatefulSet and the recovery Job get the same security settings.
func TestSecuritySettings(t *testing.T) {
	const (
		fixedIDs   = `{"fsGroup":65532,"fsGroupChangePolicy":"OnRootMismatch","runAsGroup":65532,"runAsNonRoot":true,"runAsUser":65532,"seccompProfile":{"type":"RuntimeDefault"}}`
		withoutIDs = `{"fsGroupChangePolicy":"OnRootMismatch","runAsNonRoot":true,"seccompProfile":{"type":"RuntimeDefault"}}`
		openShift  = "--api-versions security.openshift.io/v1"
	)
	for flags, want := range map[string]string{
		"":                                      fixedIDs,
		openShift:                               withoutIDs,
		openShift + " --set openShift=false":    fixedIDs,
		"--set openShift=true":                  withoutIDs,
		"--set podSecurityContext.runAsGroup=0": `"runAsGroup":0,"runAsNonRoot":true,"runAsUser":65532,`,
		"--values testdata/arbitrary-user.yaml": `"readOnlyRootFilesystem":true,"runAsUser":1000680000}`,
		"--set securityContext.readOnlyRootFilesystem=false": `{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":false}`,
		"--set serviceAccountName=proxy":                     `serviceAccountName: "proxy"`,
	} {
		if out := run(t, "helm template ../helm --values testdata/workers.yaml --set recoverFrom=0 %s", flags); strings.Count(out, want) != 2 {
			t.Errorf("with %q, want twice %s in:\n%s", flags, want, out)
		}
	}
}

func TestChartAsksWhoCanRegister(t *testing.T) {
	const mutualTLS = "config.mcmp.listeners[0].address=:6666,config.mcmp.listeners[0].tls.client_auth=require"
	for values, isAccepted := range map[string]bool{
		"replicas=3":                     false,
		"config.mcmp.listeners[0]=:6666": false,
		mutualTLS + ",config.mcmp.listeners[1].address=:6667": false,
		mutualTLS:                    true,
		"config.mcmp.tokens_file=/t": true,
		"config.mcmp.allowed_cidrs[0]=10.1.0.0/16": true,
	} {
		out, err := try("helm template ../helm --set %s", values)
		if (err == nil) != isAccepted || strings.Contains(out, "any pod could register") == isAccepted {
			t.Errorf("with %s: %v", values, err)
		}
	}
}

// The recovery Job loads the same configuration as the replicas, so it needs the same files and variables.
func TestExtraValuesReachReplicasAndRecovery(t *testing.T) {
	out := run(t, "helm template ../helm --values testdata/workers.yaml --values testdata/extras.yaml --set recoverFrom=0")
	for _, want := range []string{
		`- {"configMap":{"name":"assets"},"name":"assets"}`,
		`- {"mountPath":"/var/www","name":"assets","readOnly":true}`,
		`{"name":"QUORATE_TRAFFIC__ALLOWED_DIRECTORIES","value":"/var/www"}`,
		`envFrom: [{"secretRef":{"name":"dns","optional":true}}]`,
		`initContainers: [{"args":["version"],`,
	} {
		if strings.Count(out, want) != 2 {
			t.Errorf("want twice %s in:\n%s", want, out)
		}
	}
}

func TestZoneSettings(t *testing.T) {
	const selector = `{"labelSelector":{"matchLabels":{"app.kubernetes.io/instance":"release-name","app.kubernetes.io/name":"quorate"}},`
	for flags, want := range map[string]string{
		"": "- " + selector + `"maxSkew":1,"topologyKey":"topology.kubernetes.io/zone","whenUnsatisfiable":"ScheduleAnyway"}`,
		"--set topologySpreadConstraints[0].topologyKey=rack":              "Constraints:\n        - " + selector + `"topologyKey":"rack"}`,
		"--set topologySpreadConstraints[0].labelSelector.matchLabels.a=b": `- {"labelSelector":{"matchLabels":{"a":"b"}}}`,
		"--set-json topologySpreadConstraints=[]":                          "topologySpreadConstraints: []\n",
		"--set zoneLabel=example.com/zone":                                 `{fieldPath: "metadata.labels['example.com/zone']"}`,
	} {
		out := run(t, "helm template ../helm --values testdata/workers.yaml %s", flags)
		if !strings.Contains(out, want) || strings.Contains(out, "QUORATE_REPLICA__ZONE") != strings.Contains(flags, "zoneLabel") {
			t.Errorf("with %q, want %s in:\n%s", flags, want, out)
		}
	}
}

func TestProbesFollowAdminSettings(t *testing.T) {
	for values, url := range map[string]string{
		"replicas=3":                          "http://127.0.0.1:7302",
		"config.admin.address=:9000":          "http://127.0.0.1:9000",
		"config.admin.address=0.0.0.0:9000":   "http://127.0.0.1:9000",
		"config.admin.address=[::]:9000":      "http://127.0.0.1:9000",
		"config.admin.address=[::1]:9000":     "http://[::1]:9000",
		"config.admin.address=localhost:9000": "http://localhost:9000",
		"config.admin.tls.cert_file=/c":       "https://127.0.0.1:7302",
	} {
		out, unverified := run(t, "helm template ../helm --values testdata/workers.yaml --set %s", values), 0
		if strings.HasPrefix(url, "https") {
			unverified = 3
		}
		if !strings.Contains(out, `value: "`+url+`"`) || strings.Count(out, "--no-verify") != unverified {
			t.Errorf("with %s, want %s and %d probes with --no-verify in:\n%s", values, url, unverified, out)
		}
	}
}

// `helm upgrade --reuse-values` uses the defaults of the installed chart instead of values.yaml.
func TestValuesOfFirstReleaseAreEnough(t *testing.T) {
	chart := t.TempDir()
	if err := os.CopyFS(chart, os.DirFS("../helm")); err != nil {
		t.Fatal(err)
	}
	run(t, "cp testdata/values-0.1.0.yaml %s", filepath.Join(chart, "values.yaml"))
	render := func(chart string) string {
		return regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(run(t, "helm template %s --values testdata/workers.yaml --set existingSecret=mine", chart), "")
	}
	if got, want := render(chart), render("../helm"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// startAPIServer serves as much of the Kubernetes API as a dry run of the chart needs, for a release with the given
// configuration. It returns a kubeconfig file.
func startAPIServer(t *testing.T, installed string) string {
	t.Helper()
	configMap, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]string{"quorate.yaml": installed}})
	if err != nil {
		t.Fatal(err)
	}
	responses := map[string]string{
		"/version":        `{"major": "1", "minor": "34", "gitVersion": "v1.34.3"}`,
		"/api":            `{"versions": ["v1"]}`,
		"/apis":           `{"groups": [{"name": "apps", "versions": [{"groupVersion": "apps/v1", "version": "v1"}]}, {"name": "policy", "versions": [{"groupVersion": "policy/v1", "version": "v1"}]}]}`,
		"/api/v1":         `{"resources": [{"name": "configmaps", "namespaced": true, "kind": "ConfigMap"}, {"name": "services", "namespaced": true, "kind": "Service"}]}`,
		"/apis/apps/v1":   `{"resources": [{"name": "statefulsets", "namespaced": true, "kind": "StatefulSet"}]}`,
		"/apis/policy/v1": `{"resources": [{"name": "poddisruptionbudgets", "namespaced": true, "kind": "PodDisruptionBudget"}]}`,
	}
	if installed != "" {
		responses["/api/v1/namespaces/default/configmaps/quorate"] = string(configMap)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if responses[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, responses[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := "{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: '" + server.URL + "'}}]}"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestUpgradeWithChangedSharedSettingsFails(t *testing.T) {
	const voters = "shared: {voters: 3, limits: {workers: 2000000}}"
	const sameValues = "config.shared.voters=3,config.shared.limits.workers=2000000"
	for _, c := range []struct {
		installed, values string
		fails             bool
	}{
		{"", sameValues, false},
		{voters, sameValues, false},
		{voters, sameValues + ",config.log.level=debug", false},
		{voters, "replicas=3", false},
		{voters, "config.shared.voters=5", true},
		{"log: {level: info}", sameValues, true},
		{voters, "config.shared.voters=5,applySharedSeparately=true", false},
	} {
		out, err := try("helm template quorate ../helm --dry-run=server --is-upgrade --disable-openapi-validation --kubeconfig %s "+
			"--values testdata/workers.yaml --set existingSecret=mine,%s", startAPIServer(t, c.installed), c.values)
		if (err != nil) != c.fails || strings.Contains(out, "--set applySharedSeparately=true") != c.fails {
			t.Errorf("%s over %q: %v", c.values, c.installed, err)
		}
	}
}
