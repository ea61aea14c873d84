package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A settingsField gives a test access to one field of Settings.
type settingsField struct {
	name string
	in   func(*Settings) reflect.Value
}

// everyField uses reflection to list the fields of Settings, including those of the first element
// of each list.
func everyField(t *testing.T) (list []settingsField) {
	var walk func(name string, typ reflect.Type, in func(*Settings) reflect.Value)
	walk = func(name string, typ reflect.Type, in func(*Settings) reflect.Value) {
		switch {
		case typ.Kind() == reflect.Struct:
			for i := range typ.NumField() {
				walk(name+"."+typ.Field(i).Name, typ.Field(i).Type, func(s *Settings) reflect.Value { return in(s).Field(i) })
			}
		case typ.Kind() == reflect.Slice && typ.Elem().Kind() == reflect.Struct:
			walk(name, typ.Elem(), func(s *Settings) reflect.Value {
				list := in(s)
				if list.Len() == 0 {
					list.Set(reflect.MakeSlice(typ, 1, 1))
				}
				return list.Index(0)
			})
		default:
			list = append(list, settingsField{name, in})
		}
	}
	walk("Settings", reflect.TypeFor[Settings](), func(s *Settings) reflect.Value { return reflect.ValueOf(s).Elem() })
	if len(list) < 50 {
		t.Fatalf("only %d fields were found", len(list))
	}
	return list
}

// setDifferentValue changes v to a different value.
func setDifferentValue(t *testing.T, v reflect.Value) {
	t.Helper()
	switch v.Kind() {
	case reflect.Int, reflect.Int64:
		v.SetInt(v.Int() + 1)
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.String:
		v.SetString(v.String() + "shop.example")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setDifferentValue(t, v.Index(0))
	default:
		t.Fatalf("the test knows no other value for a %s", v.Type())
	}
}

// A field without a row in settingsFields would not be encoded, deep-copied or reported as a
// difference.
func TestEverySettingIsInTheTable(t *testing.T) {
	var keys []string
	for _, f := range everyField(t) {
		base := DefaultSettings()
		f.in(&base) // called for its side effect: it creates the list elements that contain the field
		want := base.clone()
		setDifferentValue(t, f.in(&want))

		var log canonical.Writer
		want.write(&log)
		var got Settings
		if err := canonical.DecodeExactly(log.Buffer, got.read); err != nil {
			t.Fatalf("%s: %v", f.name, err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the log gives back\n%+v, not\n%+v", f.name, got, want)
		}

		d := base.Differences(&want)
		if len(d) != 1 {
			t.Errorf("%s: the differences are %q", f.name, d)
		} else if key, _, _ := strings.Cut(d[0], " "); !slices.Contains([]string{"rules", "applications", "zones", "sites"}, key) {
			keys = append(keys, key)
		}

		mine := want.clone()
		if !reflect.DeepEqual(mine, want) {
			t.Errorf("%s: the copy is\n%+v, not\n%+v", f.name, mine, want)
		}
		switch v := f.in(&mine); v.Kind() {
		case reflect.Pointer:
			setDifferentValue(t, v.Elem())
		case reflect.Slice:
			setDifferentValue(t, v.Index(0))
		default:
			setDifferentValue(t, v)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: a change of the copy changes the original", f.name)
		}
	}
	if slices.Sort(keys); len(slices.Compact(slices.Clone(keys))) != len(keys) {
		t.Errorf("two fields have the same key: %q", keys)
	}
}

// Pseudonymisation replaces every string in the settings, except the fields listed here, which hold
// no names.
func TestEveryNameInSettingsIsReplaced(t *testing.T) {
	kept := []string{
		"Settings.UseAlias", "Settings.ACME.Challenges", "Settings.Affinity.Mode", "Settings.Affinity.Delimiter", "Settings.Affinity.Cookie",
		"Settings.Affinity.PathParam", "Settings.Affinity.SameSite", "Settings.Rules.Action", "Settings.Rules.Ports", "Settings.Rules.Methods",
		"Settings.Rules.Scheme", "Settings.Rules.ClientCertificate", "Settings.Applications.HealthCheck.Expect",
		"Settings.Rules.ReplaceWorkerErrors", "Settings.Rules.EncodedSlash", "Settings.Rules.UpgradeProtocols",
		"Settings.Rules.Auth.Type", "Settings.Applications.Rollout.Steps", "Settings.Applications.SessionCookie", "Settings.Rules.When.Field",
		"Settings.Applications.Protocol", "Settings.Applications.RouteCookie", "Settings.Applications.VerifyWorkers", "Settings.Rules.EncodedBackslash",
	}
	other := func(kind, old string) string {
		if old == "" {
			return ""
		}
		return kind + "1"
	}
	for _, f := range everyField(t) {
		s := DefaultSettings()
		v := f.in(&s)
		if v.Kind() != reflect.String && v.Kind() != reflect.Slice {
			continue
		}
		setDifferentValue(t, v)
		r := s.withPseudonyms(other)
		if same := reflect.DeepEqual(f.in(&r).Interface(), f.in(&s).Interface()); same != slices.Contains(kept, f.name) {
			t.Errorf("%s: %v, given away as %v", f.name, f.in(&s), f.in(&r))
		}
	}
}
