package httpd

import (
	"fmt"
	"testing"
)

func TestPatternIsConvertedToPaths(t *testing.T) {
	for text, want := range map[string]string{
		"^(.*)$": "[/]", ".*": "[/]", "^": "[/]", "^/": "[/]", ".": "[/]", "^/?(.*)": "[/]", "^/(.*)$": "[/]", ".?": "[/]",
		"^/$": "[/] whole", "^/?$": "[/] whole", "^/+$": "[/] whole", "^/a$": "[/a] whole", "^/a/?$": "[/a/ /a] whole", `^/a\.html$`: "[/a.html] whole",
		"^/a/(.*)$": "[/a/]", "^/a(/.*)?$": "[/a]", "^/a(/|$)": "[/a]", "^/a(/|$)(.*)": "[/a]", "^/a(?:/.*)?$": "[/a]",
		"^/a": "[/a] part", "^/a(.*)$": "[/a] part", "^/a/?(.*)$": "[/a] part", "^/.well-known/": "[/.well-known/]",
		"^/(a|b)/": "[/a/ /b/]", "^/(adm|app)(/|$)": "[/adm /app]", "^/v[12]/(.*)": "[/v1/ /v2/]",
		"^(?!/.well-known/acme-challenge/).*": "[/] but /.well-known/acme-challenge/", "^/(?!a|b)(.*)$": "[/] but /a* /b*",
		"^/a.php": "[/a.php] part", "^/a.(gif|png)$": "[/a.gif /a.png] whole", "^/v[0-9]/": "[/v0/ /v1/ /v2/ /v3/ /v4/ /v5/ /v6/ /v7/ /v8/ /v9/]",
		"(?i)^/Ab$": "[/ab /Ab] whole", "^/v./in": "no", "^/20../raw": "no", "^/a.": "no", "^/adm.n": "no",
		"^/a/(?!b(/|$))": "[/a/] but /a/b", "^/a(/(?!b).*)": "no", "^/(?!in$)": "[/] but /in",
		"^$": "no", `\.php$`: "no", "^/a[0-9]+": "no", "^/a(": "no", "/a/(.*)": "no", "^/(?=a)": "no", "^/[^/]+/x": "no",
	} {
		p, ok := readPattern(text)
		got := fmt.Sprint(p.paths)
		for _, f := range []struct {
			is   bool
			text string
		}{{p.exact, " whole"}, {p.partial, " part"}, {p.except != nil, " but"}} {
			if f.is {
				got += f.text
			}
		}
		for _, m := range p.except {
			got += " " + m.prefix + m.path
		}
		if !ok {
			got = "no"
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// A pattern that rules cannot express still yields prefixes under which access can be denied.
func TestLiteralPrefixesOfUnsupportedPatterns(t *testing.T) {
	for text, want := range map[string]string{
		"^/v./in": "[/v]", "^/(a|b)/.*/x$": "[/a/ /b/]", "(?i)^/Ad.*/x$": "[/Ad /ad]", "^/adm.n": "[/adm]", "^/.*/x": "[]", `\.git`: "[]", "^/(?=a)": "[]", "^/a|^/b/.*x": "[]",
	} {
		if got := literalPrefixes(text); fmt.Sprint(got) != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestExpandFillsBackreferences(t *testing.T) {
	for _, c := range []struct{ pattern, template, want string }{
		{"^/old/(.*)$", "http://h/new/$1", "http://h/new/ and the rest"}, {"^/old(/.*)?$", "http://h/new$1", "http://h/new/ and the rest"},
		{"^/(shop|cart)(/.*)?$", "http://h/$1$2", "http://h/shop/ and the rest"}, {"^/a$", "http://h/b", "http://h/b"}, {"^/a$", "http://h$0", "http://h/a"},
		{"^/a/", "http://h%{REQUEST_URI}", "http://h/a/ and the rest"}, {"^(.*)$", "http://h$1?x=$1", "no"}, {"^/a/(.*)$", "http://h/$1?x=y", "http://h/?x=y and the rest"}, {"^/a", "http://h/%{ENV:X}", "no"},
	} {
		p, ok := readPattern(c.pattern)
		if !ok {
			t.Fatal(c.pattern)
		}
		to, keep, ok := p.expand(c.template, p.matches()[0])
		if keep {
			to += " and the rest"
		}
		if !ok {
			to = "no"
		}
		if to != c.want {
			t.Errorf("%s, %s: %s, want %s", c.pattern, c.template, to, c.want)
		}
	}
}
