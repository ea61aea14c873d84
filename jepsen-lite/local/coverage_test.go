package local

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// The test in this file fails if a shared setting or a rule key is missing from the workload. Add it
// to a row of feature.All. Add an exception only if the workload cannot include it.

// settingExceptions gives the reason why a setting, with all keys below it, is not in the workload.
var settingExceptions = map[string]string{
	"voters":                     "only the fault more-voters may change it, because it needs more replicas",
	"floating_ips":               "real addresses need root; the simulation covers them",
	"acme":                       "it needs a CA; make suite NAME=check-acme covers it",
	"rules.auth":                 "it depends on local files or another service, not on the workers",
	"rules.root":                 "static files depend on local directories, not on the workers",
	"rules.request_header_files": "it depends on local files, not on the workers",
	"rules.index":                "it requires root",
	"rules.fallback":             "it requires root",
	"rules.precompressed":        "it requires root",
	"rules.error_page_files":     "the client turns it into error_pages",
}

// declaredKeys returns the paths of the keys without subkeys below a section of the configuration.
func declaredKeys(section reflect.Type, prefix string) (keys []string) {
	for section.Kind() == reflect.Slice || section.Kind() == reflect.Pointer {
		section = section.Elem()
	}
	if section.Kind() != reflect.Struct {
		return nil
	}
	for _, f := range reflect.VisibleFields(section) {
		if name := f.Tag.Get("key"); name == "" {
			continue
		} else if below := declaredKeys(f.Type, prefix+name+"."); below != nil {
			keys = append(keys, below...)
		} else {
			keys = append(keys, prefix+name)
		}
	}
	return keys
}

// collectKeys adds the paths of all keys in a YAML value to the set.
func collectKeys(set map[string]bool, value any, prefix string) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			collectKeys(set, item, prefix)
		}
	case map[string]any:
		for name, below := range v {
			set[prefix+name] = true
			collectKeys(set, below, prefix+name+".")
		}
	}
}

func TestWorkloadHasEverySharedSettingAndRuleKey(t *testing.T) {
	generated := map[string]bool{}
	for seed := range uint64(200) {
		features := feature.Choose(seed)
		text := []byte(features.Settings(rand.New(rand.NewPCG(seed, 0)), 3, nil).YAML())
		if _, err := config.LoadShared("settings.yaml", text); err != nil {
			t.Fatalf("the features %s generate invalid settings: %v\n%s", features, err, text)
		}
		var file map[string]any
		if err := yaml.Unmarshal(text, &file); err != nil {
			t.Fatal(err)
		}
		collectKeys(generated, file["shared"], "")
	}
	unused := maps.Clone(settingExceptions)
	for _, key := range declaredKeys(reflect.TypeFor[config.Shared](), "") {
		excepted := generated[key]
		for exception := range settingExceptions {
			if !generated[key] && strings.HasPrefix(key+".", exception+".") {
				excepted = true
				delete(unused, exception)
			}
		}
		if !excepted {
			t.Errorf("shared.%s is neither in the workload nor in settingExceptions", key)
		}
	}
	for exception := range unused {
		t.Errorf("remove %s from settingExceptions: it is in the workload, or no longer exists", exception)
	}
}
