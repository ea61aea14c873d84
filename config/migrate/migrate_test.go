package migrate_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/golden"
	"github.com/quorate/quorate/test/migratetest"
	"github.com/quorate/quorate/test/testenv"
	"go.yaml.in/yaml/v3"
)

// The directories with the cases of each product.
const (
	httpdTestdata   = "internal/httpd/testdata"
	wildflyTestdata = "internal/wildfly/testdata"
)

// Every known directive appears in the report of at least one testdata case, and each report entry
// has a valid Kind.
func TestEveryDirectiveIsReported(t *testing.T) {
	text, err := os.ReadFile("testdata/directives")
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]map[migrate.Kind]bool{}
	for _, name := range migratetest.TestdataCases(t, wildflyTestdata, httpdTestdata) {
		for _, i := range migratetest.ConvertTestdata(t, name).Items {
			if !strings.ContainsRune("=~!-", rune(i.Kind)) || i.Line == 0 || i.File == "" {
				t.Errorf("%s: %+v", name, i)
			}
			words := strings.Fields(i.Directive)
			for _, w := range append(words[len(words)-1:], words[0]) {
				w = strings.ToLower(w)
				if kinds[w] == nil {
					kinds[w] = map[migrate.Kind]bool{}
				}
				kinds[w][i.Kind] = true
			}
		}
	}
	n := 0
	var table strings.Builder // lists each directive with the Kind values of its report entries
	for name := range strings.FieldsSeq(string(text)) {
		n++
		if len(kinds[strings.ToLower(name)]) == 0 {
			t.Errorf("%s is in no report", name)
		}
		table.WriteString(name)
		for _, k := range slices.Sorted(maps.Keys(kinds[strings.ToLower(name)])) {
			table.WriteString(" " + string(rune(k)))
		}
		table.WriteByte('\n')
	}
	golden.File(t, "testdata/kinds", table.String())
	if n < 150 {
		t.Errorf("only %d directives are asked for", n)
	}
	t.Logf("figure: %d directives of the page, all in a report; %d names in all", n, len(slices.Collect(maps.Keys(kinds))))
}

// A chain of Define directives, each twice as long as the previous one, must not exhaust memory.
func TestExponentialDefineIsBounded(t *testing.T) {
	text := "Define a0 " + strings.Repeat("x", 1000) + "\n"
	for i := range 40 {
		text += fmt.Sprintf("Define a%d ${a%d}${a%d}\n", i+1, i, i)
	}
	r, err := migrate.Convert(migratetest.SingleFile(text+"Timeout ${a40}\n"), []string{"x"}, migrate.Options{})
	if err != nil || len(r.Report(true)) > 100*source.MaxLine {
		t.Errorf("%v", err)
	}
}

// The test measures CPU time, which other processes barely affect.
func TestConversionScalesLinearly(t *testing.T) {
	testenv.SkipIfShort(t)
	tree := func(hosts int) migratetest.FakeFiles {
		m := migratetest.FakeFiles{"httpd.conf": "Listen 80\nInclude hosts/*.conf\n"}
		for i := range hosts {
			m[fmt.Sprintf("hosts/%05d.conf", i)] = fmt.Sprintf("<VirtualHost *:80>\n  ServerName s%d.example\n  ProxyPass /a balancer://b%d/a\n</VirtualHost>\n", i, i%7)
		}
		return m
	}
	took := func(hosts int) time.Duration {
		m, begun := tree(hosts), testenv.CPUTime()
		if r := m.Convert(t, migrate.Options{}, "httpd.conf"); !strings.Contains(string(r.Document), fmt.Sprintf("s%d.example", hosts-1)) {
			t.Fatal("the last host is missing")
		}
		return testenv.CPUTime() - begun
	}
	took(10)
	small, large := took(200), took(4000)
	if large > 100*small+time.Second { // 20 times as many hosts would take 400 times as long if the conversion were quadratic
		t.Errorf("200 hosts take %v, 4000 take %v", small, large)
	}
}

// No secret appears in the configuration, the report or the items.
func TestSecretsAreHidden(t *testing.T) {
	for name, secrets := range map[string][]string{
		httpdTestdata + "/mod_proxy_cluster-2": {"not so secret"},
		httpdTestdata + "/advertise":           {"s3cr3t-key"},
		wildflyTestdata + "/load-balancer":     {"topsecret"},
		httpdTestdata + "/secrets":             {"defined-one", "second-one", "ajp-part", "user-part", "basic-part", "skipped-one", "host-one", "${UNKNOWN}"},
	} {
		r := migratetest.ConvertTestdata(t, name)
		for n, secret := range secrets {
			if strings.Contains(string(r.Document), secret) || strings.Contains(r.Report(true), secret) || strings.Contains(fmt.Sprintf("%+v", r.Items), secret) {
				t.Errorf("%s: %s is told", name, secret)
			}
			if n == 0 && !slices.ContainsFunc(r.Secrets, func(s migrate.Secret) bool { return string(s.Text) == secret+"\n" }) {
				t.Errorf("%s: the secret is lost: %q", name, r.Secrets)
			}
		}
	}
	if r := migratetest.ConvertText(t, "AJPSecret \"half-open\n"); strings.Contains(r.Report(true), "half") {
		t.Errorf("the report shows a secret with an unclosed quote:\n%s", r.Report(true))
	}
}

func TestErrorsReportLocationAndCause(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"empty":        {"# nothing\n", "x.conf: contains no httpd directives. " + source.SupportedInputs},
		"open":         {"Listen 1\n<VirtualHost *:80>\n", "x.conf: <VirtualHost> is not closed"},
		"closed":       {"Listen 1\n</VirtualHost>\n", "x.conf:2: </VirtualHost> has no matching opening tag"},
		"other":        {"<VirtualHost *:80>\n</Location>\n", "x.conf:2: </Location> has no matching opening tag"},
		"no end":       {"<VirtualHost *:80\nListen 1\n", "x.conf:1: <VirtualHost: missing closing >"},
		"itself":       {"Include x.conf\n", "x.conf: the Include directives form a loop or are nested too deeply"},
		"no include":   {"Include\n", "x.conf:1: Include requires a file name"},
		"xml":          {"<?xml version='1.0'?>\n<server>\n<a></b>", "x.conf:3: XML syntax error on line 3: element <a> closed by </b>"},
		"other xml":    {"<?xml version='1.0'?>\n<project/>", "x.conf:2: <project>: not a WildFly configuration"},
		"two elements": {"<server/><server/>", "x.conf: must contain exactly one root element"},
	} {
		dir := t.TempDir()
		migratetest.WriteFile(t, dir+"/x.conf", []byte(c.text))
		_, err := migrate.Convert(migratetest.DirFiles(dir), []string{"x.conf"}, migrate.Options{})
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	if _, err := migrate.Convert(migratetest.DirFiles(t.TempDir()), []string{"gone.conf"}, migrate.Options{}); err == nil || err.Error() != "gone.conf: "+syscall.ENOENT.Error() {
		t.Errorf("no file: %v", err)
	}
	if _, err := migrate.Convert(migratetest.DirFiles(t.TempDir()), []string{"."}, migrate.Options{}); err == nil || err.Error() != ".: is a directory that contains neither httpd.conf nor apache2.conf. "+source.SupportedInputs {
		t.Errorf("an empty folder: %v", err)
	}
}

// addSeedFiles adds the files that match patterns to the seed corpus.
func addSeedFiles(f *testing.F, patterns ...string) {
	for _, pattern := range patterns {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			f.Fatal(pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(text)
		}
	}
}

// checkInvariants converts text and checks what must hold for any input: each item has a location
// and a kind and appears in the report, and quorate accepts the rules and workers.
func checkInvariants(t *testing.T, text []byte) *migrate.Result {
	r, err := migrate.Convert(migratetest.SingleFile(text), []string{"x"}, migrate.Options{Defines: []string{"A"}})
	if err != nil {
		return nil
	}
	for _, i := range r.Items {
		if !strings.ContainsRune("=~!-", rune(i.Kind)) || i.Line == 0 || i.File == "" {
			t.Fatalf("%+v has no kind or no place", i)
		}
	}
	if got, want := strings.Count(migratetest.UnwrappedReport(r, true), "\n"), len(r.Items)+len(r.Warnings)+len(r.Hints)+1; got != want {
		t.Fatalf("the report has %d lines, want %d", got, want)
	}
	for line := range strings.SplitSeq(r.Report(true)+r.Report(false), "\n") {
		if utf8.RuneCountInString(line) > result.ReportWidth {
			t.Fatalf("a report line is too wide: %s", line)
		}
	}
	var root yaml.Node
	if err := yaml.Unmarshal(r.Document, &root); err != nil {
		t.Fatalf("%v in\n%s", err, r.Document)
	}
	_, err = config.LoadSent("x", r.Document)
	wrong, _ := errors.AsType[config.Errors](err)
	for _, e := range wrong.List {
		if !strings.Contains(e.Key, "error_page_files") { // these files do not exist in the test
			t.Fatalf("%s in\n%s", e, r.Document)
		}
	}
	return r
}

// FuzzHTTPD checks that every line of a converted input appears in the report.
func FuzzHTTPD(f *testing.F) {
	addSeedFiles(f, httpdTestdata+"/*/httpd.conf", httpdTestdata+"/*/*/*.conf")
	f.Fuzz(func(t *testing.T, text []byte) {
		text, err := source.Clean(text)
		if err != nil || len(text) > 16<<10 || source.IsXML(text) {
			return
		}
		r := checkInvariants(t, text)
		if r == nil {
			return
		}
		reported := map[int]bool{}
		for _, i := range r.Items {
			reported[i.Line] = true
		}
		for _, l := range source.Lines(text) {
			if !reported[l.Number] && !strings.HasPrefix(l.Text, "</") {
				t.Fatalf("line %d is not in the report: %q", l.Number, l.Text)
			}
		}
	})
}

func FuzzWildFly(f *testing.F) {
	addSeedFiles(f, wildflyTestdata+"/*/*.xml")
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) <= 64<<10 && source.IsXML(text) {
			checkInvariants(t, text)
		}
	})
}
