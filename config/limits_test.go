package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// numbered formats each number from 0 to n-1 with the format string, and joins the results with
// commas.
func numbered(n int, format string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, ", ")
}

// repeatedRule returns a configuration whose rules are the first argument, followed by n copies of
// the other argument.
func repeatedRule(first, other string, n int) []byte {
	return []byte("shared:\n  rules:\n  - " + first + "\n" + strings.Repeat("  - "+other+"\n", n))
}

func TestAnchorLimits(t *testing.T) {
	long := strings.Repeat("a", 60_000)
	for name, c := range map[string]struct {
		text []byte
		want string
	}{
		"map": {repeatedRule("{response_headers: {set: &a {"+numbered(2000, "X-%d: a")+"}}}", "{response_headers: {set: *a}}", 1000),
			"q.yaml:264: shared.rules[261].response_headers.set: {...}: with its YAML anchors expanded, the configuration exceeds the limit of 524288 keys"},
		"list":        {repeatedRule("{action: reject, hosts: &a ["+numbered(2000, "h%d")+"]}", "{action: reject, hosts: *a}", 1000), "1048576 list items"},
		"scalar":      {repeatedRule("{error_pages: {503: &a "+long+"}}", "{error_pages: {503: *a}}", 1000), "16 MiB of text"},
		"key":         {repeatedRule("{error_pages: {503: &a "+long+"}}", "{response_headers: {set: {*a : b}}}", 1000), "16 MiB of text"},
		"merge key":   {repeatedRule("&a {"+numbered(2000, "k%d: a")+"}", "{<<: *a}", 1000), "524288 keys"},
		"self-nested": {[]byte("shared: {rules: &a [" + strings.Repeat("*a, ", 100) + "]}"), "1048576 list items"},
	} {
		var err error
		// A low allocation count shows that the file was only parsed. Expanding its YAML aliases
		// would allocate for every repetition.
		allocations := testing.AllocsPerRun(1, func() { _, err = LoadSent("q.yaml", c.text) })
		if all, _ := errors.AsType[Errors](err); len(all.List) != 1 || !strings.Contains(err.Error(), c.want) || allocations > 100_000 {
			t.Errorf("%s: %.0f allocations and the error %.400v, want %q", name, allocations, err, c.want)
		}
	}
	c, err := LoadSent("q.yaml", repeatedRule("{response_headers: {set: &a {"+numbered(20, "X-%d: a")+"}}}", "{response_headers: {set: *a}}", 100))
	if err != nil || len(c.Shared.Rules[100].ResponseHeaders.Set) != 20 {
		t.Errorf("anchors within the limits: %v", err)
	}
}

func TestSectionLimit(t *testing.T) {
	_, err := LoadSent("q.yaml", repeatedRule("&a {action: reject}", "*a", maxSections))
	if want := "q.yaml:3: shared.rules: 50001 items: the configuration exceeds the limit of 50000 rules"; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("%.400v, want %q", err, want)
	}
	_, err = LoadSent("q.yaml", repeatedRule("&a {action: reject}", "*a", fsm.MaxRules))
	if want := "q.yaml:3: shared.rules: 10001 items: exceeds the limit of 10000 rules"; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("%.400v, want %q", err, want)
	}
}

func TestErrorPageFilesCountTowardTheLimit(t *testing.T) {
	chdirToFixtures(t)
	writeTestFile(t, "page.html", strings.Repeat("a", maxPage), 0o644)
	const rule = "{error_page_files: {503: page.html}}"
	_, err := LoadShared("q.yaml", repeatedRule(rule, rule, 300))
	const want = "shared.rules[255].error_page_files.503: page.html: with its error page files, the configuration exceeds the limit of 16 MiB"
	if all, _ := errors.AsType[Errors](err); len(all.List) != 1 || !strings.Contains(err.Error(), want) {
		t.Errorf("%.400v, want only %q", err, want)
	}
}

func TestErrorListIsBounded(t *testing.T) {
	_, err := LoadSent("q.yaml", repeatedRule("&a {action: reject, ports: ["+numbered(200, "x%d")+"]}", "*a", 110))
	if all, _ := errors.AsType[Errors](err); len(all.List) != maxErrors+1 || !strings.Contains(all.List[maxErrors].Rule, "too many errors") {
		t.Errorf("%d errors, want %d and a note", len(all.List), maxErrors)
	}
}

func TestKeyWithManyDots(t *testing.T) {
	text := repeatedRule("{response_headers: {set: {? "+strings.Repeat("a.", 5000)+" : b}}}", "", 0)
	var err error
	if n := testing.AllocsPerRun(1, func() { _, err = LoadSent("q.yaml", text) }); n > 5000 || err != nil {
		t.Errorf("got %.0f allocations and the error %.300v, want at most 5000 and no error", n, err)
	}
}

// An error about the name of a key must not suppress errors about the value of the correctly named key.
func TestKeyErrorsHideNoOthers(t *testing.T) {
	chdirToFixtures(t)
	for _, text := range []string{
		"acess_log: {enabled: true}\naccess_log: {format: csv}\n",
		"access_log: {format: csv}\nacess_log: {enabled: true}\n",
		"access_log:\n  fromat: json\n  format: csv\n",
		"access_log: {format: csv}\naccess_log.format: json\n",
		"access_log: {format: csv}\naccess_log: {enabled: true}\n",
	} {
		writeTestFile(t, "q.yaml", text, 0o644)
		_, err := Load(Source{File: "q.yaml"})
		if all, _ := errors.AsType[Errors](err); len(all.List) != 2 || !strings.Contains(err.Error(), "access_log.format: csv: must be") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestTinyValuesAreRefusedBeforeTheyAreParsed(t *testing.T) {
	for _, form := range [][3]string{
		{"x: [", "{a},", "]"},
		{"x: {", "a,", "}"},
		{`{"x": [`, "1,", "1]}"},
		{"x:\n", "-\n", ""},
		{"x:\n", "-\u0085", ""},
		{"", "a:\n", ""},
		{"", "?\n", ""},
	} {
		text := []byte(form[0] + strings.Repeat(form[1], maxSeparators+1) + form[2])
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = LoadSent("q.yaml", text) })
		if !strings.Contains(fmt.Sprint(err), "q.yaml:1: the configuration has too many values") || allocations > 10_000 {
			t.Errorf("%q: %.0f allocations and the error %.400v", form, allocations, err)
		}
	}
}

func TestLargeTextWithASyntaxErrorIsParsedOnce(t *testing.T) {
	items := "x:\n" + strings.Repeat("  - a\n", maxDiagnosedBytes/5)
	parsing := testing.AllocsPerRun(1, func() { firstError([]byte(items)) })
	text := []byte(items + "  b: *:80\n")
	var err error
	allocations := testing.AllocsPerRun(1, func() { _, err = LoadSent("q.yaml", text) })
	if !strings.Contains(fmt.Sprint(err), "invalid YAML") || allocations > 1.5*parsing {
		t.Errorf("%.0f allocations instead of %.0f, and the error %.400v", allocations, parsing, err)
	}
}

func TestFilesOfADirectoryShareTheLimits(t *testing.T) {
	for want, comment := range map[string]string{
		"d.yaml:1: with this file, the directory exceeds the limit of 16 MiB": strings.Repeat("a", MaxFile-1),
		"c.yaml:1: the configuration has too many values":                     strings.Repeat(",", maxSeparators/3+1),
	} {
		dir := t.TempDir()
		err := errors.Join(os.Mkdir(filepath.Join(dir, teamsDirectory), 0o700), os.WriteFile(filepath.Join(dir, operatorFile), []byte("#"), 0o600))
		for _, team := range []string{"a", "b", "c", "d", "e"} {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, teamsDirectory, team+teamExtension), []byte("#"+comment), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		_, err = LoadDirectory(dir)
		if all, _ := errors.AsType[Errors](err); len(all.List) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%.400v, want %q", err, want)
		}
	}
}

func TestOnlyTheFirstErrorsHaveSuggestions(t *testing.T) {
	_, err := LoadSent("q.yaml", repeatedRule("&a {action: reject, hots: a}", "*a", 2*maxSuggestions))
	all, _ := errors.AsType[Errors](err)
	suggesting := slices.DeleteFunc(all.List, func(e Error) bool { return !strings.Contains(e.Rule, "did you mean") })
	if len(suggesting) != maxSuggestions {
		t.Errorf("%d suggestions, want %d", len(suggesting), maxSuggestions)
	}
}

// Earlier releases accepted these values, so a replica whose file has one must still start.
func TestLaterLimitsRefuseOnlyChanges(t *testing.T) {
	variables := func(n int) string { return `"` + strings.Repeat("$host", n) + `"` }
	for shared, want := range map[string]string{
		"wait_worker: 500ms": "must be whole seconds",
		"applications: [{context: /a, wait_worker: 1500ms}]":                        "write 1s or 2s",
		"wait_worker: 2000ms":                                                       "",
		"rules: [{request_headers: {set: {A: " + variables(33) + "}}}]":             "at most 32",
		"rules: [{request_headers: {set: {A: " + variables(32) + "}}}]":             "",
		"rules: [{action: respond, body: " + variables(33) + "}]":                   "at most 32",
		"rules: [{response_headers: {remove: [" + numbered(1001, "X-%d-*") + "]}}]": "at most 1000 items",
		"rules: [{response_headers: {remove: [" + numbered(1000, "X-%d-*") + "]}}]": "",
	} {
		text := []byte("shared: {" + shared + "}")
		own, err := LoadShared("q.yaml", text)
		if err != nil {
			t.Fatalf("%.60s: %v", shared, err)
		}
		_, sent := LoadSent("body", text)
		for _, err := range []error{sent, own.CheckChange(false)} {
			if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%.60s: got %.200v, want %q", shared, err, want)
			}
		}
		if warnings := strings.Join(own.Warnings, "\n"); !strings.Contains(warnings, want) {
			t.Errorf("%.60s: the warnings are %q", shared, warnings)
		}
	}
}
