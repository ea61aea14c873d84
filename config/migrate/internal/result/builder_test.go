package result

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate/internal/source"
	"go.yaml.in/yaml/v3"
)

func finish(t *testing.T, b *Builder) *Result {
	t.Helper()
	r, err := b.Result()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestResultListsOpenedThenClosedThenOtherItems(t *testing.T) {
	b := New("")
	b.AddFile("b")
	b.AddFile("a")
	b.Note(&source.Directive{File: "a", Line: 1}, Copied, "", "")
	b.Note(&source.Directive{File: "b", Line: 3}, Copied, "", "")
	b.Note(&source.Directive{File: "b", Line: 2}, Copied, "", "a value can quote "+RestrictionLost)
	b.NoteAccess(&source.Directive{File: "a", Line: 4}, Closed, "", "")
	b.NoteAccess(&source.Directive{File: "a", Line: 5}, Opened, "", "")
	var got []string
	for _, i := range finish(t, b).Items {
		got = append(got, fmt.Sprintf("%s %c", Location(i), i.Kind))
	}
	if want := []string{"a:5 !", "a:4 !", "b:2 =", "b:3 =", "a:1 ="}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestResultHidesSecretsEverywhere(t *testing.T) {
	const text = "swordfish2 ab abc password x=password //u:password@h"
	b := New("")
	for _, secret := range []string{"swordfish", "swordfish2", "ab", "password"} {
		b.Hide(secret)
	}
	b.Note(&source.Directive{File: "a", Line: 1, Name: "Other", Args: []string{"ab", "password"}}, Manual, "", text)
	b.Warn("%s", text)
	r := finish(t, b)
	const want = "(hidden) (hidden) abc password x=(hidden) //u:(hidden)@h" // a message can use "password" as a word
	if r.Items[0].Note != want || r.Warnings[0] != want || r.Items[0].Value != "(hidden) (hidden)" {
		t.Errorf("got %+v and %q", r.Items, r.Warnings)
	}
}

func TestOnlySecretArgumentsAreHidden(t *testing.T) {
	for line, want := range map[string]string{
		"AJPSecret a b":                 "(hidden)",
		"AJPSecret":                     "",
		"Define DB_PASSWORD a":          "DB_PASSWORD (hidden)",
		"SetEnv TOKEN a":                "TOKEN (hidden)",
		"SetEnv TOKEN":                  "TOKEN",
		"SetEnv ZONE a":                 "ZONE a",
		"Other TOKEN a":                 "TOKEN a",
		"RequestHeader set Cookie a":    "set Cookie (hidden)",
		"Header set X-Api-Key a":        "set X-Api-Key (hidden)",
		"Header unset Cookie":           "unset Cookie",
		"Header set Server a":           "set Server a",
		"Other set Cookie a":            "set Cookie a",
		"ProxyPass / ajp://h secret=xy": "/ ajp://h secret=(hidden)",
	} {
		words := strings.Fields(line)
		b := New("")
		b.Note(&source.Directive{Name: words[0], Args: words[1:]}, Copied, "", "")
		if got := b.Items[0].Value; got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestSetOmitsDefaultsAndInvalidValues(t *testing.T) {
	const key = "mcmp.idle_timeout"
	standard := defaultValues()[key]
	for _, c := range []struct {
		value, want string
		isManual    bool
	}{
		{"77s", "77s", false},
		{standard, "", false},
		{"0h" + standard, "", false},
		{"soon", "", true},
	} {
		b := New("")
		b.Set(&source.Directive{File: "a", Line: 1}, key, c.value)
		got := ""
		if n := b.Doc.Get(key); n != nil {
			got = n.Value
		}
		if got != c.want || (len(b.Items) > 0) != c.isManual {
			t.Errorf("%s: got %q and %+v", c.value, got, b.Items)
		}
	}
}

func TestEqualValues(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"on", "on", true},
		{"on", "off", false},
		{"60s", "1m", true},
		{"61s", "1m", false},
		{"0s", "off", false},
		{"off", "0s", false},
	} {
		if got := equalValues(c.a, c.b); got != c.want {
			t.Errorf("%s and %s: got %t", c.a, c.b, got)
		}
	}
}

func TestResultOmitsInvalidItemsOfEveryList(t *testing.T) {
	for _, list := range []string{"shared.rules", "shared.workers", "shared.applications"} {
		b := New("")
		b.Doc.Add(list, Object("unknown", "1"), "a:7")
		r := finish(t, b)
		if strings.Contains(string(r.Document), "unknown") || len(r.Items) != 1 || Location(r.Items[0]) != "a:7" {
			t.Errorf("%s: %+v\n%s", list, r.Items, r.Document)
		}
	}
}

func TestOmittedRestrictionIsReportedAsLost(t *testing.T) {
	for _, c := range []struct {
		key    string
		value  any
		isLost bool
	}{
		{"action", "reject", true},
		{"action", "route", false},
		{"client_certificate", "required", true},
		{"auth", Object("realm", "a"), true},
		{"allow_clients", []string{"none"}, true},
		{"allow_clients", []string{"all"}, false},
	} {
		b := New("")
		b.InvalidItems("rules", []*yaml.Node{Object("unknown", "1", c.key, c.value)})
		if len(b.Items) != 1 || b.Items[0].Access != OpenedIf(c.isLost) {
			t.Errorf("%s: %v: got %+v", c.key, c.value, b.Items)
		}
	}
}

func TestMarkManualChangesOnlyTheSharedEntriesOfALine(t *testing.T) {
	b := New("")
	b.Items = []Item{
		{File: "a", Line: 1, Kind: Converted},
		{File: "a", Line: 1, Kind: Converted, Path: "shared.workers", Note: "old"},
		{File: "a", Line: 1, Kind: Converted, Path: "traffic.listeners"},
		{File: "a", Line: 2, Kind: Converted},
	}
	want := []Item{
		{File: "a", Line: 1, Kind: Manual, Path: "shared.rules", Note: "why"},
		{File: "a", Line: 1, Kind: Manual, Path: "shared.workers", Note: "why; old"},
		b.Items[2],
		b.Items[3],
	}
	b.MarkManual("a:1", "why")
	b.MarkManual("a:1", "why")
	if !slices.Equal(b.Items, want) {
		t.Errorf("got %+v, want %+v", b.Items, want)
	}
}

func TestWarningsAboutAccessComeFirst(t *testing.T) {
	b := New("")
	b.Warn("about networks")
	b.WarnOfAccess("open")
	if got, want := finish(t, b).Warnings, []string{"open", "about networks"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
