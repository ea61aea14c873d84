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

	"github.com/quorate/quorate/test/testenv"
)

// Checks all sources, scripts and documentation in the repository. Every cited page must exist,
// every link must resolve to a file and heading, and a section sign may appear only with an RFC
// number, so that readers can follow every reference.
func TestPagesExist(t *testing.T) {
	testenv.SkipIfShort(t)
	root := moduleRoot(t)
	cited, links := 0, 0
	anchors := map[string]map[string]bool{}
	err := filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // another test deleted the directory during the walk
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
		if !e.Type().IsRegular() || !mayCitePages(root, file) {
			return nil
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		short, _ := filepath.Rel(root, file)
		for _, c := range findCitations(string(text)) {
			cited++
			if !pageExists(root, file, c.page) {
				t.Errorf("%s:%d cites %s, which is not in the repository: say the fact itself, or name a page of docs/", short, c.line, c.page)
			}
		}
		for _, s := range findStraySectionSigns(string(text)) {
			t.Errorf("%s:%d has a section sign without an RFC: say the fact itself", short, s.line)
		}
		if filepath.Ext(file) != ".md" {
			return nil
		}
		for _, l := range linksOf(string(text)) {
			links++
			if why := linkError(file, l.page, anchors); why != "" {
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

// moduleRoot returns the directory that contains go.mod.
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

// mayCitePages reports whether a file contains human-readable text that could cite a page.
func mayCitePages(root, file string) bool {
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

// reference is a citation or link, with its line number.
type reference struct {
	page string
	line int
}

// pagePattern matches the name of a Markdown page, with optional directories. It also matches URLs,
// quoted file names, and names with a wildcard or a fmt verb, so that the caller can recognize and
// skip these non-citations.
var pagePattern = regexp.MustCompile(`https?://\S*|"[\w-]+\.md"|/?([\w.*%-]+/)*[\w*%-][\w.*%-]*\.md\b`)

// installedDocDir is where the packages install README.md and the docs directory.
const installedDocDir = "/usr/share/doc/quorate/"

func findCitations(text string) (list []reference) {
	for i, line := range strings.Split(text, "\n") {
		if !strings.Contains(line, ".md") {
			continue // the pattern is slow
		}
		for _, name := range pagePattern.FindAllString(line, -1) {
			if strings.Contains(name, "://") || strings.ContainsAny(name, `"*%`) {
				continue
			}
			list = append(list, reference{strings.TrimPrefix(name, installedDocDir), i + 1})
		}
	}
	return list
}

// rfcPattern matches section references of an RFC, such as "RFC 9112 §2 to §7" or "§2 of RFC
// 9112", even if they wrap across comment lines.
var rfcPattern = regexp.MustCompile(`RFC[\s/]+\d+[\s/]+§[\d.]+(?:(?:,|[\s/]+to|[\s/]+and|-|–)[\s/]*§?[\d.]+)*|§[\d.]+[\s/]+of[\s/]+RFC`)

func findStraySectionSigns(text string) (list []reference) {
	if !strings.Contains(text, "§") {
		return nil
	}
	masked := rfcPattern.ReplaceAllStringFunc(text, func(s string) string { return strings.ReplaceAll(s, "§", "  ") })
	for at, r := range masked {
		if r == '§' {
			list = append(list, reference{line: lineOf(masked, at)})
		}
	}
	return list
}

func lineOf(text string, at int) int { return 1 + strings.Count(text[:at], "\n") }

// pageExists reports whether page exists relative to the root, to the citing file or to docs.
func pageExists(root, file, page string) bool {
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

// linksOf returns the links in text that point into the repository.
func linksOf(text string) (list []reference) {
	text = code.ReplaceAllStringFunc(text, keepNewlines)
	for _, at := range link.FindAllStringSubmatchIndex(text, -1) {
		if to := text[at[2]:at[3]]; !strings.Contains(to, "://") && !strings.HasPrefix(to, "mailto:") {
			list = append(list, reference{to, lineOf(text, at[0])})
		}
	}
	return list
}

// keepNewlines removes everything from s except its newlines.
func keepNewlines(s string) string { return strings.Repeat("\n", strings.Count(s, "\n")) }

// linkError describes what is wrong with a link in file, or returns "" if the link is valid.
// It caches the anchors of each page in anchors.
func linkError(file, to string, anchors map[string]map[string]bool) string {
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
	if anchors[file] == nil {
		text, err := os.ReadFile(file)
		if err != nil {
			return err.Error()
		}
		anchors[file] = headingAnchors(string(text))
	}
	if !anchors[file][anchor] {
		return "no such heading"
	}
	return ""
}

var (
	fence   = regexp.MustCompile("(?ms)^```.*?^```")
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+?) *$`)
	dropped = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// headingAnchors returns the anchors that GitHub generates for the headings in text: lower case,
// without punctuation, with hyphens for spaces, and numbered if a heading repeats.
func headingAnchors(text string) map[string]bool {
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
