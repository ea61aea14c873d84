package sharedsettings

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/configkeys"
)

// Every shared key round-trips through the replicated settings under the same name.
func TestSharedKeysRoundTrip(t *testing.T) {
	base := func(change string) config.Shared {
		c, err := config.Load(config.Source{Set: []string{"shared.rules[0].action=redirect", "shared.rules[0].to=/x",
			"shared.rules[0].auth.type=none", "shared.rules[0].rate_limit.requests=1",
			"shared.applications[0].context=/x", "shared.applications[0].health_check.path=/x/ready", "shared.applications[0].rollout.interval=1m",
			"shared.applications[0].concurrency.total=10"}})
		if err != nil {
			t.Fatal(err)
		}
		c.Shared.Voters = config.Auto[int]{Given: true, Value: 3}
		configkeys.Visit(reflect.ValueOf(&c.Shared).Elem(), "shared", func(path string, tag reflect.StructTag, v reflect.Value) {
			if path == change {
				configkeys.ChangeValue(t, v, tag)
			}
		})
		c.Shared.Workers = nil // static workers are not part of fsm.Settings; see TestStaticWorkerKeysRoundTrip
		return c.Shared
	}
	was, keys := base(""), 0
	old := FromConfig(was, was.Voters.Value)
	configkeys.Visit(reflect.ValueOf(&was).Elem(), "shared", func(path string, tag reflect.StructTag, _ reflect.Value) {
		if tag.Get("into") != "" || strings.HasPrefix(path, "shared.workers") {
			return // this key is stored under another name, or is not part of fsm.Settings
		}
		keys++
		is := base(path)
		held := FromConfig(is, is.Voters.Value)
		if back := ToConfig(held); !reflect.DeepEqual(back, is) {
			t.Errorf("%s: the log gives back\n%+v, not\n%+v", path, back, is)
		}
		inFile, inLog := config.Differences(was, is), old.Differences(held)
		if len(inFile) != 1 || len(inLog) != 1 || !strings.HasPrefix("shared."+inLog[0], inFile[0].Key+" ") {
			t.Errorf("%s: the file differs in %v, the log in %q", path, inFile, inLog)
		}
	})
	if keys < 40 {
		t.Errorf("only %d keys were tried", keys)
	}
}

// The defaults of the replicated settings equal the configuration defaults.
func TestReplicatedDefaultsMatchConfiguration(t *testing.T) {
	c, err := config.Load(config.Source{})
	if err != nil {
		t.Fatal(err)
	}
	want := fsm.DefaultSettings()
	if got := FromConfig(c.Shared, 0); !reflect.DeepEqual(*got, want) {
		t.Errorf("%+v in a file, %+v in the log", *got, want)
	}
}
