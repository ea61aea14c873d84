package migrate

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/testutil/golden"
	"github.com/quorate/quorate/internal/testutil/testcert"
	"go.yaml.in/yaml/v3"
)

// folder is Files of a folder. The machine has nothing else.
type folder string

func (f folder) path(name string) string {
	return filepath.Join(string(f), name)
}

func (f folder) ReadFile(name string) ([]byte, error) { return os.ReadFile(f.path(name)) }

func (f folder) Glob(pattern string) ([]string, error) {
	names, err := filepath.Glob(f.path(pattern))
	for i, n := range names {
		names[i] = filepath.ToSlash(strings.TrimPrefix(n, string(f)+string(filepath.Separator)))
	}
	return names, err
}

// one converts a case of testdata.
func one(t *testing.T, name string) *Result {
	t.Helper()
	dir := filepath.Join("testdata", name)
	mains, err := filepath.Glob(dir + "/httpd.conf")
	if err == nil && len(mains) == 0 {
		mains, err = filepath.Glob(dir + "/*.xml")
	}
	if err == nil && len(mains) == 0 {
		mains = []string{"."} // a whole folder of httpd
	}
	if err != nil || len(mains) != 1 {
		t.Fatalf("%s: %v, %v", dir, mains, err)
	}
	var o Options
	if defines, err := os.ReadFile(dir + "/defines"); err == nil {
		o.Defines = strings.Fields(string(defines))
	}
	o.Secrets = "/etc/quorate"
	r, err := Convert(folder(dir), []string{filepath.Base(mains[0])}, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func cases(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir("testdata")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && e.Name() != "fuzz" {
			names = append(names, e.Name())
		}
	}
	if len(names) < 10 {
		t.Fatalf("%d cases, want ten", len(names))
	}
	return names
}

// What a distribution has in each httpd leaves nothing to be done.
func TestStockFolders(t *testing.T) {
	for _, name := range []string{"debian", "redhat"} {
		if r := one(t, name); r.Count(Manual) > 0 || !strings.Contains(string(r.Document), "10.1.0.5:6666") {
			t.Errorf("%s:\n%s%s", name, r.Report(false), r.Document)
		}
	}
}

// Every configuration gives the expected document and report, and quorate accepts the document.
func TestGolden(t *testing.T) {
	for _, name := range cases(t) {
		t.Run(name, func(t *testing.T) {
			r := one(t, name)
			golden.File(t, filepath.Join("testdata", name, "quorate.yaml"), string(r.Document))
			golden.File(t, filepath.Join("testdata", name, "report.txt"), r.Report(true))
			check(t, r)
		})
	}
}

// Each line is in the report, except for comments and ends of sections.
func TestEveryLineIsReported(t *testing.T) {
	for _, name := range cases(t) {
		r := one(t, name)
		told := map[string]bool{}
		files := map[string]bool{}
		for _, i := range r.Items {
			told[result.Place(i)] = true
			files[i.File] = true
		}
		n := 0
		for file := range files {
			if strings.HasSuffix(file, ".xml") {
				continue // TestEveryElementIsReported
			}
			text, err := os.ReadFile(filepath.Join("testdata", name, file))
			if err != nil {
				t.Fatal(err)
			}
			for _, l := range source.Lines(text) {
				n++
				if at := result.Place(Item{File: file, Line: l.Number}); !told[at] && !strings.HasPrefix(l.Text, "</") {
					t.Errorf("%s: %s: %s is not in the report", name, at, l.Text)
				}
			}
		}
		t.Logf("%s: %d lines", name, n)
	}
}

// Each element of the two subsystems is in the report, with all its attributes except for its
// name.
func TestEveryElementIsReported(t *testing.T) {
	for _, name := range cases(t) {
		mains, err := filepath.Glob(filepath.Join("testdata", name, "*.xml"))
		if err != nil || len(mains) == 0 {
			continue
		}
		text, err := os.ReadFile(mains[0])
		if err != nil {
			t.Fatal(err)
		}
		told := map[string]bool{}
		for _, i := range one(t, name).Items {
			told[result.Place(i)+" "+i.Directive] = true
			told[result.Place(i)+" "+strings.Fields(i.Directive)[0]] = true
		}
		n, depth := 0, 0 // depth in one of the subsystems
		for d := xml.NewDecoder(bytes.NewReader(text)); ; {
			line, _ := d.InputPos()
			token, err := d.Token()
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			switch e := token.(type) {
			case xml.StartElement:
				at := result.Place(Item{File: filepath.Base(mains[0]), Line: line}) + " " + e.Name.Local
				if depth > 0 {
					if n++; !told[at] && !slices.Contains([]string{"filters", "server", "host"}, e.Name.Local) {
						t.Errorf("%s: %s is not in the report", name, at)
					}
					for _, a := range e.Attr {
						if n++; a.Name.Local != "name" && !told[at+" "+a.Name.Local] {
							t.Errorf("%s: %s %s is not in the report", name, at, a.Name.Local)
						}
					}
				}
				if depth > 0 || e.Name.Local == "subsystem" && ofSubsystem.MatchString(e.Name.Space) {
					depth++
				}
			case xml.EndElement:
				depth = max(depth-1, 0)
			}
		}
		if n == 0 {
			t.Errorf("%s: no subsystem", name)
		}
	}
}

var ofSubsystem = regexp.MustCompile(":(undertow|modcluster):")

var fileKey = regexp.MustCompile(`(?:cert_file|key_file|ca_file|client_ca_file): ([^\s,}]+)`)

// check loads the document as quorate does. The files that it names are made; certificates and
// keys are all the same pair.
func check(t *testing.T, r *Result) {
	t.Helper()
	dir := t.TempDir()
	text := string(r.Document)
	for _, m := range fileKey.FindAllStringSubmatch(text, -1) {
		write(t, filepath.Join(dir, m[1]), pair())
	}
	for _, s := range r.Secrets {
		write(t, filepath.Join(dir, "/etc/quorate", s.Name), s.Text)
	}
	text = strings.ReplaceAll(text, " /etc/", " "+dir+"/etc/")
	file := filepath.Join(dir, "quorate.yaml")
	write(t, file, []byte(text))
	if _, err := config.Load(config.Source{File: file, Set: []string{"replica.name=lb1"}}); err != nil {
		t.Errorf("the document is refused: %v\n%s", err, r.Document)
	}
}

func write(t *testing.T, name string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// pair is a certificate and its key in one file.
var pair = sync.OnceValue(func() []byte {
	c := testcert.New("x")
	return slices.Concat(c.CertPEM(), c.KeyPEM())
})

// Every known directive is in a report, and each of its lines has a kind.
func TestEveryDirectiveIsReported(t *testing.T) {
	text, err := os.ReadFile("testdata/directives")
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]map[Kind]bool{}
	for _, name := range cases(t) {
		for _, i := range one(t, name).Items {
			if !strings.ContainsRune("=~!-", rune(i.Kind)) || i.Line == 0 || i.File == "" {
				t.Errorf("%s: %+v", name, i)
			}
			words := strings.Fields(i.Directive)
			for _, w := range append(words[len(words)-1:], words[0]) {
				w = strings.ToLower(w)
				if kinds[w] == nil {
					kinds[w] = map[Kind]bool{}
				}
				kinds[w][i.Kind] = true
			}
		}
	}
	n := 0
	var table strings.Builder // which kinds a directive has in the reports
	for _, name := range strings.Fields(string(text)) {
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

// Names that stand for each other again and again do not fill the memory.
func TestDefineGrows(t *testing.T) {
	text := "Define a0 " + strings.Repeat("x", 1000) + "\n"
	for i := range 40 {
		text += fmt.Sprintf("Define a%d ${a%d}${a%d}\n", i+1, i, i)
	}
	r, err := Convert(memory(text+"Timeout ${a40}\n"), []string{"x"}, Options{})
	if err != nil || len(r.Report(true)) > 100*source.MaxLine {
		t.Errorf("%v", err)
	}
}

// No secret is in the document, the report or the items.
func TestSecretsAreHidden(t *testing.T) {
	for name, secrets := range map[string][]string{
		"mod_proxy_cluster-2": {"not so secret"},
		"advertise":           {"s3cr3t-key"},
		"load-balancer":       {"topsecret"},
		"secrets":             {"defined-one", "second-one", "ajp-part", "user-part", "basic-part", "skipped-one", "host-one", "${UNKNOWN}"},
	} {
		r := one(t, name)
		for n, secret := range secrets {
			if strings.Contains(string(r.Document), secret) || strings.Contains(r.Report(true), secret) || strings.Contains(fmt.Sprintf("%+v", r.Items), secret) {
				t.Errorf("%s: %s is told", name, secret)
			}
			if n == 0 && !slices.ContainsFunc(r.Secrets, func(s Secret) bool { return string(s.Text) == secret+"\n" }) {
				t.Errorf("%s: the secret is lost: %q", name, r.Secrets)
			}
		}
	}
	if r := converted(t, "AJPSecret \"half-open\n"); strings.Contains(r.Report(true), "half") {
		t.Errorf("the report shows a secret with an unclosed quote:\n%s", r.Report(true))
	}
}

// An error says where it is and why.
func TestErrors(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"empty":         {"# nothing\n", "x.conf: contains no httpd directives. " + source.Readable},
		"open":          {"Listen 1\n<VirtualHost *:80>\n", "x.conf: <VirtualHost> is not closed"},
		"closed":        {"Listen 1\n</VirtualHost>\n", "x.conf:2: </VirtualHost> has no matching opening tag"},
		"other":         {"<VirtualHost *:80>\n</Location>\n", "x.conf:2: </Location> has no matching opening tag"},
		"no end":        {"<VirtualHost *:80\nListen 1\n", "x.conf:1: <VirtualHost: missing closing >"},
		"forward proxy": {"Listen 1\nProxyRequests On\n", "x.conf:2: ProxyRequests On configures a forward proxy, which cannot be converted: quorate is only a reverse proxy"},
		"itself":        {"Include x.conf\n", "x.conf: Include directives form a loop or are nested too deeply"},
		"no include":    {"Include\n", "x.conf:1: Include requires a file name"},
		"xml":           {"<?xml version='1.0'?>\n<server>\n<a></b>", "x.conf:3: XML syntax error on line 3: element <a> closed by </b>"},
		"other xml":     {"<?xml version='1.0'?>\n<project/>", "x.conf:2: <project>: not a WildFly configuration"},
		"two elements":  {"<server/><server/>", "x.conf: must contain exactly one root element"},
	} {
		dir := t.TempDir()
		write(t, dir+"/x.conf", []byte(c.text))
		_, err := Convert(folder(dir), []string{"x.conf"}, Options{})
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	if _, err := Convert(folder(t.TempDir()), []string{"gone.conf"}, Options{}); err == nil || err.Error() != "gone.conf: no such file or directory" {
		t.Errorf("no file: %v", err)
	}
	if _, err := Convert(folder(t.TempDir()), []string{"."}, Options{}); err == nil || err.Error() != ".: is a directory that contains neither httpd.conf nor apache2.conf. "+source.Readable {
		t.Errorf("an empty folder: %v", err)
	}
}

// memory is Files of one text.
type memory []byte

func (m memory) ReadFile(string) ([]byte, error)       { return m, nil }
func (m memory) Glob(pattern string) ([]string, error) { return []string{pattern}, nil }

// seeds are files of testdata.
func seeds(f *testing.F, patterns ...string) {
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

// laws checks what is true for any input: each item has a place and a kind, the report has a line
// for each, and quorate accepts the rules and workers.
func laws(t *testing.T, text []byte) *Result {
	r, err := Convert(memory(text), []string{"x"}, Options{Defines: []string{"A"}})
	if err != nil {
		return nil
	}
	for _, i := range r.Items {
		if !strings.ContainsRune("=~!-", rune(i.Kind)) || i.Line == 0 || i.File == "" {
			t.Fatalf("%+v has no kind or no place", i)
		}
	}
	if got, want := strings.Count(unwrapped(r, true), "\n"), len(r.Items)+len(r.Warnings)+len(r.Hints)+1; got != want {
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
		if !strings.Contains(e.Key, "error_page_files") { // they are not here
			t.Fatalf("%s in\n%s", e, r.Document)
		}
	}
	return r
}

// FuzzHTTPD: no line of what is converted is missing from the report.
func FuzzHTTPD(f *testing.F) {
	seeds(f, "testdata/*/httpd.conf", "testdata/*/*/*.conf")
	f.Fuzz(func(t *testing.T, text []byte) {
		text, err := source.Clean(text)
		if err != nil || len(text) > 16<<10 || source.IsXML(text) {
			return
		}
		r := laws(t, text)
		if r == nil {
			return
		}
		told := map[int]bool{}
		for _, i := range r.Items {
			told[i.Line] = true
		}
		for _, l := range source.Lines(text) {
			if !told[l.Number] && !strings.HasPrefix(l.Text, "</") {
				t.Fatalf("line %d is not in the report: %q", l.Number, l.Text)
			}
		}
	})
}

func FuzzWildFly(f *testing.F) {
	seeds(f, "testdata/*/*.xml")
	f.Fuzz(func(t *testing.T, text []byte) {
		if len(text) <= 64<<10 && source.IsXML(text) {
			laws(t, text)
		}
	})
}
