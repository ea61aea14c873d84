package repocheck

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestPagesExist reads all sources, scripts and pages of the repository. Every page that they
// cite must be in it, every link must lead to a file and a heading, and a section sign may
// only stand behind the number of an RFC: readers have no other page to look in.
func TestPagesExist(t *testing.T) {
	root := moduleRoot(t)
	cited, links := 0, 0
	err := filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a folder that another test has removed in the meantime
		}
		if err != nil {
			return err
		}
		name := e.Name()
		if e.IsDir() {
			switch name {
			case ".git", "bin", "dist", "quorate-data", "target", "testdata":
				return filepath.SkipDir
			}
			return nil
		}
		if !e.Type().IsRegular() || !speaks(root, file) {
			return nil
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		short, _ := filepath.Rel(root, file)
		for _, c := range citations(string(text)) {
			cited++
			if !found(root, file, c.page) {
				t.Errorf("%s:%d cites %s, which is not in the repository: say the fact itself, or name a page of docs/", short, c.line, c.page)
			}
		}
		for _, s := range sections(string(text)) {
			t.Errorf("%s:%d has a section sign without an RFC: say the fact itself", short, s.line)
		}
		if filepath.Ext(file) != ".md" {
			return nil
		}
		for _, l := range linksOf(string(text)) {
			links++
			if why := broken(file, l.page); why != "" {
				t.Errorf("%s:%d links to %s: %s", short, l.line, l.page, why)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if cited == 0 || links == 0 {
		t.Fatalf("found %d citations and %d links: nothing was checked", cited, links)
	}
}

// moduleRoot is the folder of go.mod.
func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			t.Fatal("no go.mod above the test")
		}
		dir = filepath.Dir(dir)
	}
}

// speaks says whether a file has words for people that may name a page.
func speaks(root, file string) bool {
	switch filepath.Ext(file) {
	case ".go", ".md", ".yaml", ".yml", ".service", ".socket", ".sh":
		return filepath.Base(file) != "links_test.go"
	}
	switch dir, _ := filepath.Rel(root, filepath.Dir(file)); {
	case dir == ".ci", strings.HasPrefix(dir, "deploy"):
		return true
	}
	name := filepath.Base(file)
	return name == "Makefile" || name == "Dockerfile"
}

// place is something found in a text.
type place struct {
	page string
	line int
}

// page is the name of a page, perhaps with folders. What a program writes or looks for is no
// citation: a name alone in quotes, or one with a wildcard or a verb of package fmt. Behind
// http:// it is somebody else's page.
var page = regexp.MustCompile(`https?://\S*|"[\w-]+\.md"|/?([\w.*%-]+/)*[\w*%-][\w.*%-]*\.md\b`)

// installed is where the packages put README.md and the folder docs.
const installed = "/usr/share/doc/quorate/"

func citations(text string) (list []place) {
	for _, at := range page.FindAllStringIndex(text, -1) {
		name := text[at[0]:at[1]]
		if strings.Contains(name, "://") || strings.ContainsAny(name, `"*%`) {
			continue
		}
		list = append(list, place{strings.TrimPrefix(name, installed), lineOf(text, at[0])})
	}
	return list
}

// rfc is an RFC with the sections behind it: "RFC 9112 §2 to §7", also over the end of a
// line of comment, or "§2 of RFC 9112".
var rfc = regexp.MustCompile(`RFC[\s/]+\d+[\s/]+§[\d.]+(?:(?:,|[\s/]+to|[\s/]+and|-|–)[\s/]*§?[\d.]+)*|§[\d.]+[\s/]+of[\s/]+RFC`)

func sections(text string) (list []place) {
	masked := rfc.ReplaceAllStringFunc(text, func(s string) string { return strings.ReplaceAll(s, "§", "  ") })
	for at, r := range masked {
		if r == '§' {
			list = append(list, place{line: lineOf(masked, at)})
		}
	}
	return list
}

func lineOf(text string, at int) int { return 1 + strings.Count(text[:at], "\n") }

// found looks for a page below the root, beside the file that names it, and in docs.
func found(root, file, page string) bool {
	for _, dir := range []string{root, filepath.Dir(file), filepath.Join(root, "docs")} {
		if _, err := os.Stat(filepath.Join(dir, filepath.FromSlash(page))); err == nil {
			return true
		}
	}
	return false
}

var (
	code = regexp.MustCompile("(?ms)^```.*?^```|`[^`\n]*`")
	link = regexp.MustCompile(`\]\(([^()\s]+)\)`)
)

// linksOf are the links of a page to places of this repository.
func linksOf(text string) (list []place) {
	text = code.ReplaceAllStringFunc(text, blank)
	for _, at := range link.FindAllStringSubmatchIndex(text, -1) {
		if to := text[at[2]:at[3]]; !strings.Contains(to, "://") && !strings.HasPrefix(to, "mailto:") {
			list = append(list, place{to, lineOf(text, at[0])})
		}
	}
	return list
}

// blank keeps the lines of a text and nothing else.
func blank(s string) string { return strings.Repeat("\n", strings.Count(s, "\n")) }

// broken says what is wrong with a link of a page, "" for nothing.
func broken(file, to string) string {
	path, anchor, _ := strings.Cut(to, "#")
	if path != "" {
		file = filepath.Join(filepath.Dir(file), filepath.FromSlash(path))
	}
	if _, err := os.Stat(file); err != nil {
		return "no such file"
	}
	if anchor == "" || filepath.Ext(file) != ".md" {
		return ""
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	if !anchors(string(text))[anchor] {
		return "no such heading"
	}
	return ""
}

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```")
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	dropped = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// anchors are the names under which the headings of a page can be linked to, as GitHub
// makes them: lower case, no punctuation, a hyphen for each blank, and a number where the
// same heading comes again.
func anchors(text string) map[string]bool {
	names, seen := map[string]bool{}, map[string]int{}
	for _, h := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		name := strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")
		if n := seen[name]; n > 0 {
			names[name+"-"+strconv.Itoa(n)] = true
		} else {
			names[name] = true
		}
		seen[name]++
	}
	return names
}
