package sharedsettings

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
)

// verdicts holds the errors of `config check`, `config apply` and the API for one file.
type verdicts struct{ check, apply, api error }

func judgeFile(t *testing.T, text string, prune bool) (v verdicts) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "shared.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var checked, applied *config.Config
	checked, v.check = config.Load(config.Source{File: file})
	if v.check == nil {
		v.check = CheckShared(checked)
	}
	applied, v.apply = config.LoadShared(file, []byte(text))
	if v.apply == nil {
		v.apply = CheckChange(applied, prune)
	}
	v.api = new(Bodies).Check([]byte(text), prune)
	if v.check == nil && v.apply == nil && len(config.Differences(checked.Shared, applied.Shared)) > 0 {
		t.Errorf("check and apply read different settings from:\n%s", text)
	}
	return v
}

const validShared = `shared:
  wait_worker: 1s
  acme:
    email: ops@example.org
  rules:
    - path_prefix: /admin
      allow_clients: &office [10.0.0.0/8]
    - path_prefix: /staff
      allow_clients: *office
  workers:
    - name: a
      url: http://10.0.0.1:8080
      contexts: [/a, /b]
`

// editedFiles returns the results of deleting, repeating, indenting and unindenting each line, alone
// and with the rest of the file.
func editedFiles(text string) (files []string) {
	lines := slices.Collect(strings.Lines(text))
	for from := range lines {
		for _, to := range []int{from + 1, len(lines)} {
			var same, right, left, flush string
			for _, line := range lines[from:to] {
				same += line
				right += "  " + line
				left += strings.TrimPrefix(line, "  ")
				flush += strings.TrimLeft(line, " ")
			}
			for _, edited := range []string{"", same + same, right, left, flush} {
				files = append(files, strings.Join(lines[:from], "")+edited+strings.Join(lines[to:], ""))
			}
		}
	}
	return files
}

func TestCheckApplyAndAPIAgree(t *testing.T) {
	invalid := []string{
		validShared + "shared: {use_alias: true}\n",
		validShared + "\ufeffshared: {use_alias: true}\n",
		validShared + "---\nshared: {use_alias: true}\n",
		validShared + "Shared: {use_alias: true}\n",
		validShared + "shard: {use_alias: true}\n",
		validShared + "shared.use_alias: true\n",
		validShared + "<<: [{shared: {use_alias: true}}]\n",
		validShared + "  <<: {use_alias: true}\n",
		validShared + "log:\n  level: info\n  use_alias: true\n",
		validShared + "log: {}\nlog: {shared: {use_alias: true}}\n",
		validShared + "  limits: {contexts_per_worker: 1}\n",
		"&name " + validShared + "*name : {use_alias: true}\n",
		"shared:\n" + validShared,
		`{"shared": {"use_alias": true}, "shar\u0065d": {"rules": []}}`,
		`{"shared": {"use_alias": true}, "rules": []}`,
		`{"shared": {"use_alias": true}} {"shared": {"rules": []}}`,
	}
	accepted := 0
	for i, text := range slices.Concat(invalid, editedFiles(validShared)) {
		if i%2 == 1 {
			text = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
		}
		for _, prune := range []bool{false, true} {
			v := judgeFile(t, text, prune)
			valid := v.check == nil
			if valid != (v.apply == nil) || valid != (v.api == nil) || (valid && i < len(invalid)) {
				t.Errorf("prune %t:\n%s\ncheck: %v\napply: %v\nAPI: %v", prune, text, v.check, v.apply, v.api)
			}
			if valid {
				accepted++
			}
		}
	}
	if accepted == 0 {
		t.Error("no file was valid")
	}
}

func TestOnlyPruningRefusesUnrelatedUnknownKeys(t *testing.T) {
	for extra, unknown := range map[string]bool{"wrokers: []": true, "log: {levle: info}": true, "log: {level: loud}": false} {
		for _, prune := range []bool{false, true} {
			v, refused := judgeFile(t, validShared+extra, prune), prune && unknown
			if (v.apply != nil) != refused || (v.api != nil) != refused {
				t.Errorf("%s with prune %t: apply: %v; API: %v", extra, prune, v.apply, v.api)
			}
		}
	}
}

// A replica of an earlier release does not recognize every mask, so the CLI must refuse them too.
func TestApplyRefusesMasksBeforeSending(t *testing.T) {
	v := judgeFile(t, `shared: {applications: [{context: /a, health_check: {path: "/a?token=*"}}]}`, false)
	if !strings.Contains(fmt.Sprint(v.apply), "restore the secret") || v.api == nil {
		t.Errorf("apply: %v; API: %v", v.apply, v.api)
	}
}

func TestUnusableBodyIsRefusedWithItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"shared: {no_context_status: 7}": "shared.no_context_status",
		"log: {level: info}":             "prune would reset all shared settings",
		"log: {levle: info}":             "the shared section is missing, and log.levle",
	} {
		if _, err := new(Bodies).Complete([]byte(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	state := emptyNewestState()
	if cmds, _, err := new(Bodies).PlanStaticWorkers([]byte("shared: {workers: 7}"), state, state.Settings()); err == nil || cmds != nil {
		t.Errorf("invalid workers: got %v, %v", cmds, err)
	}
}

func TestBodyHasTheWarningsOfConfigCheck(t *testing.T) {
	for text, want := range map[string]string{
		"shared: {no_context_status: 410}\nlog: {level: info}":             "",
		"shared: {no_context_status: 410}\nlog: {level: loud}":             "log.level",
		"shared: {no_context_status: 410}\nlog: {levle: info}":             "log.levle",
		"shared: {rules: [{path_prefix: /a, action: redirect, to: /a/b}]}": "shared.rules[0]",
	} {
		var b Bodies
		got := strings.Join(b.Warnings([]byte(text)), "\n")
		if err := b.Check([]byte(text), false); err != nil || !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got %q and %v, want a warning about %q", text, got, err, want)
		}
	}
}
