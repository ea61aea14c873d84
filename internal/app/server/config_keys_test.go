package server

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// These tests visit every configuration key by reflection, so that a new key cannot be missed in
// any of the places that handle it.

// visitKeys calls visit for each leaf key under v. It allocates optional sections, and adds an item
// to empty lists of sections.
func visitKeys(v reflect.Value, path string, visit func(path string, tag reflect.StructTag, v reflect.Value)) {
	for _, f := range reflect.VisibleFields(v.Type()) {
		key := f.Tag.Get("key")
		if key == "" {
			continue
		}
		at, fv := strings.TrimPrefix(path+"."+key, "."), v.FieldByIndex(f.Index)
		if fv.Kind() == reflect.Pointer {
			if fv.IsNil() {
				fv.Set(reflect.New(f.Type.Elem()))
			}
			fv = fv.Elem()
		}
		if fv.Kind() == reflect.Slice && isSection(fv.Type().Elem()) {
			if fv.Len() == 0 {
				fv.Set(reflect.MakeSlice(fv.Type(), 1, 1))
			}
			at, fv = at+"[0]", fv.Index(0)
		}
		if isSection(fv.Type()) {
			visitKeys(fv, at, visit)
		} else {
			visit(at, f.Tag, fv)
		}
	}
}

func isSection(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[netip.Prefix]() {
		return false
	}
	_, auto := t.FieldByName("Given")
	return !auto
}

// changeValue sets v to a different value that its tag allows.
func changeValue(t *testing.T, v reflect.Value, tag reflect.StructTag) {
	t.Helper()
	switch v.Kind() {
	case reflect.String:
		is := v.String()
		v.SetString(is + "x")
		if words := tag.Get("oneof"); words != "" {
			v.SetString(strings.Split(strings.ReplaceAll("|"+words+"|", "|"+is+"|", "|"), "|")[1])
		}
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Int, reflect.Int64:
		more := int64(1)
		if v.Type() == reflect.TypeFor[time.Duration]() {
			more = int64(time.Second)
		}
		v.SetInt(v.Int() + more)
	case reflect.Float64:
		v.SetFloat(v.Float() + 0.5)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), v.Len()+1, v.Len()+1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		name := "x"
		if tag.Get("names") == "error_status" {
			name = "503"
		}
		v.SetMapIndex(reflect.ValueOf(name), reflect.ValueOf("y"))
	case reflect.Struct: // a config.Auto value
		v.FieldByName("Given").SetBool(true)
		changeValue(t, v.FieldByName("Value"), tag)
	default:
		t.Fatalf("the test knows no other value for a %s", v.Type())
	}
}

// The reload tag, from which docs/configuration.md is generated, must match what SIGHUP reloads.
func TestReloadTags(t *testing.T) {
	// The "full" helper builds a configuration with every file key set, because SIGHUP can replace
	// a file but cannot add or remove one.
	full := func(change string) *config.Config {
		c := &config.Config{}
		visitKeys(reflect.ValueOf(c).Elem(), "", func(path string, tag reflect.StructTag, v reflect.Value) {
			if v.Kind() == reflect.String {
				v.SetString("a")
			}
			if path == change {
				changeValue(t, v, tag)
			}
		})
		return c
	}
	running, keys, taken := full(""), 0, 0
	visitKeys(reflect.ValueOf(full("")).Elem(), "", func(path string, tag reflect.StructTag, _ reflect.Value) {
		conf := full(path)
		if changed := config.Changed(running, conf); !slices.Equal(changed, []string{path}) {
			t.Fatalf("%s was changed, but %q differ", path, changed)
		}
		takes := len(config.Changed(running, mergeReloadable(running, conf))) > 0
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
		visitKeys(reflect.ValueOf(&c.Shared).Elem(), "shared", func(path string, tag reflect.StructTag, v reflect.Value) {
			if path == change {
				changeValue(t, v, tag)
			}
		})
		c.Shared.Workers = nil // static workers are not part of fsm.Settings; see TestStaticWorkerKeysRoundTrip
		return c.Shared
	}
	was, keys := base(""), 0
	old := settingsOf(was, was.Voters.Value)
	visitKeys(reflect.ValueOf(&was).Elem(), "shared", func(path string, tag reflect.StructTag, _ reflect.Value) {
		if tag.Get("into") != "" || strings.HasPrefix(path, "shared.workers") {
			return // this key is stored under another name, or is not part of fsm.Settings
		}
		keys++
		is := base(path)
		held := settingsOf(is, is.Voters.Value)
		if back := sharedOf(held); !reflect.DeepEqual(back, is) {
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
	if got := settingsOf(c.Shared, 0); !reflect.DeepEqual(*got, want) {
		t.Errorf("%+v in a file, %+v in the log", *got, want)
	}
}
