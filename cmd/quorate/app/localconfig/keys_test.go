package localconfig

import (
	"reflect"
	"slices"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/configkeys"
)

// The reload tag, from which docs/configuration.md is generated, must match what SIGHUP reloads.
func TestReloadTags(t *testing.T) {
	// The "full" helper builds a configuration with every file key set, because SIGHUP can replace
	// a file but cannot add or remove one.
	full := func(change string) *config.Config {
		c := &config.Config{}
		configkeys.Visit(reflect.ValueOf(c).Elem(), "", func(path string, tag reflect.StructTag, v reflect.Value) {
			if v.Kind() == reflect.String {
				v.SetString("a")
			}
			if path == change {
				configkeys.ChangeValue(t, v, tag)
			}
		})
		return c
	}
	running, keys, taken := full(""), 0, 0
	configkeys.Visit(reflect.ValueOf(full("")).Elem(), "", func(path string, tag reflect.StructTag, _ reflect.Value) {
		conf := full(path)
		if changed := config.Changed(running, conf); !slices.Equal(changed, []string{path}) {
			t.Fatalf("%s was changed, but %q differ", path, changed)
		}
		takes := len(config.Changed(running, MergeReloadable(running, conf))) > 0
		if says := tag.Get("reload") != ""; says != takes {
			t.Errorf("%s: a running replica takes it over: %t, its tag says %t", path, takes, says)
		}
		keys++
		if takes {
			taken++
		}
	})
	if keys < 140 || taken < 20 {
		t.Errorf("only %d keys were tried, %d of them are taken over", keys, taken)
	}
}
