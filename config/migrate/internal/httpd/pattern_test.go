package httpd

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate/internal/regex"
)

// describe must not be named String, because the converter compares matches by their default format.
func (m match) describe() string {
	text := m.prefix
	if m.path != "" {
		text = "=" + m.path
	}
	for _, p := range m.when {
		operator := " and "
		if p.not {
			operator = " not "
		}
		text += operator + p.regex
	}
	return text
}

var patternCases = map[string]string{
	"^(.*)$": "/", ".*": "/", "^": "/", "^/": "/", ".": "/", "^/?(.*)": "/", "^/(.*)$": "/", ".?": "/", "^(/.*)$": "/",
	"^/$": "=/", "^/?$": "=/", "^/a$": "=/a", `^\/a\.b$`: "=/a.b", "^/a/(.*)$": "/a/", "^/a(/.*)?$": "/a", "^/a(/|$)": "/a", "^/a(?:/|$)(.*)": "/a",
	"^/a": "/a*", "^/a(.*)$": "/a*",
	"^/a/?$": "/ and ^/a/?$", "^/a/b+": "/a/ and ^/a/b+", "^/a/|^/b/": "/ and ^/a/|^/b/", "(?i)^/a/": "/ and (?i)^/a/", `\.b$`: `/ and \.b$`, "^/(.+)": "/ and ^/(.+)",
	"^/(?!a|b)(.*)$": "/ not ^/(?:a|b)", "^/a/(?!b)(?!c)": "/a/ not ^/a/(?:c) not ^/a/(?:b)", "^((?!/a).)*$": "/ and ^(.)*$ not ^.*(?:/a)",
	"^/a/(?=b)": "unsupported /a/", "^/ab?(?<!c)": "unsupported /a*", "^/.*(?!a)": "unsupported / and ^/.*", "^/(x|(?!a)b)": "unsupported / and ^/(x|b)", "^/((?!a)b)?c": "unsupported / and ^/(b)?c",
	"^/a(": "unsupported /a*", "^/a;b": "unsupported /a*", `(a)\1`: "unsupported / and (a)(?:.*)", `(?>a++)[*+]`: "unsupported / and (?:a+)[*+]",
}

func TestReadPattern(t *testing.T) {
	for text, want := range patternCases {
		p, problem := readPattern(text)
		got := p.match.describe()
		if problem != "" {
			got = "unsupported " + got
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// A pattern without lookaheads matches the same paths after the conversion, and a target that is
// reduced to a prefix yields the same URL.
func TestSimplifiedPatternsAreEquivalent(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for text := range patternCases {
		re, err := regexp.Compile(text)
		p, problem := readPattern(text)
		if err != nil || problem != "" {
			continue
		}
		for range 300 {
			path := ""
			for range 1 + random.IntN(3) {
				path += "/" + []string{"a", "b", "ab", "A", "a.b", ""}[random.IntN(6)]
			}
			if strings.Contains(path, "//") {
				continue
			}
			if got := p.overlaps(match{path: path}); got != re.MatchString(path) {
				t.Fatalf("%s matches %s: %t", text, path, got)
			} else if !got {
				continue
			}
			for _, target := range []string{"/x/$1", "/x$1", "/a$1", "/a/$1", "$0", "/x" + wholePath, "/x"} {
				want := strings.ReplaceAll(replaceGroups(target, re.FindStringSubmatch(path)), wholePath, path)
				got, keep := p.mapPrefix(target, p.match)
				if rest := pathAfterPrefix(path, p.base()); keep && rest != "" {
					got = strings.TrimSuffix(got, "/") + rest
				}
				if got != target && got != want && got != strings.Replace(want, "//", "/", 1) {
					t.Fatalf("%s with the target %s maps %s to %s, want %s", text, target, path, got, want)
				}
			}
		}
	}
}

// A pattern for file names matches a file exactly if its translation matches the file's URL path.
func TestFilePatternsAreEquivalent(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(n int, from ...string) (text string) {
		for range 1 + random.IntN(n) {
			text += from[random.IntN(len(from))]
		}
		return text
	}
	for range 200 {
		text := pick(1, "", "^", "(?i)", "b|") + pick(4, "/", "a", "B", "/a", ".*", ".", "[^-b]+", `\S`, "(/a|b/)", "(a/)*", "(ab?){2}", `\b`) + pick(1, "", "$")
		dir, base, re := pick(3, "/a", "/b", "/ab")+"/", pick(1, "/", "/a/", "/b/a/"), regexp.MustCompile(text)
		below, possible := matchBelow(text, dir, base)
		named := regexp.MustCompile(regex.InLastSegment(text))
		for range 5 {
			name := pick(3, "a", "b")
			rest := pick(1, "", "a/", "b/a/") + name
			if got := possible && below.overlaps(match{path: base + rest}); got != re.MatchString(dir+rest) {
				t.Fatalf("%s with %s at %s yields %s, which matches %s: %t", text, dir, base, below.describe(), rest, got)
			}
			if got := named.MatchString(base + rest); got != re.MatchString(name) && !strings.Contains(text, "/") {
				t.Fatalf("%s yields %s, which matches %s: %t", text, named, base+rest, got)
			}
		}
	}
}

func FuzzReadPattern(f *testing.F) {
	for text := range patternCases {
		f.Add(text, "/x/$1")
	}
	f.Fuzz(func(t *testing.T, text, target string) {
		p, _ := readPattern(text)
		if !strings.HasPrefix(p.base(), "/") {
			t.Errorf("%q yields the prefix %q", text, p.base())
		}
		if checkRegex(text) == "" {
			matchBelow(text, "/srv/www/", "/")
		}
		target = p.toTemplate(target, nil)
		p.startsWithSlash(target)
		p.mapPrefix(target, p.match)
	})
}
