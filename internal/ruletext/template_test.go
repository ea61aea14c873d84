package ruletext

import (
	"net/url"
	"strings"
	"testing"
)

func samplePatterns(t testing.TB) (patterns Patterns) {
	for _, p := range []struct {
		text   string
		source Source
	}{{`^/(a)(?P<twice>b)`, FromPath}, {`(?P<site>.*)`, FromHost}, {`(?P<v>.)(?P<twice>.)`, FromValue}} {
		compiled, err := CompilePattern(p.text)
		if err != nil {
			t.Fatal(err)
		}
		patterns = append(patterns, SourcedPattern{compiled, p.source})
	}
	return patterns
}

func TestParseRedirect(t *testing.T) {
	for to, want := range map[string]string{
		"/$0/${1}0/$20/$$1?$query#${v}": "/x/x0/x0/$1?x#x",
		"$1":                            "/x",
		"$scheme://$host:8443$1":        "https://host.example:8443/x",
		"https://${site}${v}/a":         "https://host.example/x/a",
		"https://node$1.example.org$2":  "https://nodex.example.org/x",
		"https://$1.$host/":             "https://x.host.example/",
		"https://$1/":                   "any site",
		"https://${v}.org./":            "any site",
		"https://shop.$1/":              "any site",
		"https://example.org:$1/":       "any site",
		"https://$1.example$2.org/":     "any site",
		"$1://example.org/":             "must start with",
		"//$1":                          "must not start with //",
		"/$query":                       "$query is allowed only",
		"/$3":                           "no group 3",
		"/$v":                           "unknown variable $v",
		"/${none}":                      "(?P<none>...)",
		"/${twice}":                     "ambiguous",
		"/${v":                          "closing brace",
		"/$":                            "unknown variable $",
		strings.Repeat("$1", 33):        "at most 32",
	} {
		r, err := samplePatterns(t).ParseRedirect(to)
		if (err == nil && r.Sample() != want) || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %q, %v; want %q", to, r.Sample(), err, want)
		}
	}
}

// In a target that ParseRedirect accepts, a link cannot choose the last two labels of the host.
func FuzzParseRedirect(f *testing.F) {
	for _, to := range []string{"https://$1.example.org$2?$query", "/${v}#$$", "$scheme://${site}:1/"} {
		f.Add(to)
	}
	patterns := samplePatterns(f)
	f.Fuzz(func(t *testing.T, to string) {
		r, err := patterns.ParseRedirect(to)
		if err != nil || strings.Contains(to, "~") {
			return
		}
		for i, p := range r.Origin {
			if p.isChosenByLink() {
				r.Origin[i] = Part{Text: "~"}
			}
		}
		if u, err := url.Parse(r.Sample()); err == nil && u.User == nil {
			labels := strings.Split(strings.TrimSuffix(u.Hostname(), "."), ".")
			if strings.Contains(strings.Join(labels[max(0, len(labels)-2):], "."), "~") {
				t.Errorf("%s redirects to %s", to, u)
			}
		}
	})
}

func TestCompilePatternLimits(t *testing.T) {
	for text, want := range map[string]string{
		"(":                               "missing closing )",
		"^/(?!admin)":                     "no lookarounds",
		`(a)\1`:                           "no lookarounds or backreferences",
		strings.Repeat("a", 2049):         "at most 2048 bytes",
		strings.Repeat("[a-z]{1,999}", 3): "too complex",
		`\pL{500}`:                        "too complex",
	} {
		if _, err := CompilePattern(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: got %v, want %q", text, err, want)
		}
	}
}

func TestPatternPrefix(t *testing.T) {
	for text, want := range map[string]string{
		`^/old/(.*)`: "/old/", `^(/größe)\.x?`: "/größe.", `^/a|^/b`: "", `^/a(b|c)`: "/a", `/a`: "", `(?i)^/a`: "/", `(?m)^/a`: "", `^/ab*`: "/a",
	} {
		if p, err := CompilePattern(text); err != nil || p.Prefix != want {
			t.Errorf("%s: got %+v, %v; want the prefix %q", text, p, err, want)
		}
	}
}

// The rule index relies on Prefix: a path without it must not match.
func FuzzPatternPrefix(f *testing.F) {
	f.Add(`^/a+b`, "/aab")
	f.Add("^/\uFFFD", "/\xff")
	f.Fuzz(func(t *testing.T, text, input string) {
		if p, err := CompilePattern(text); err == nil && p.MatchString(input) && !strings.HasPrefix(input, p.Prefix) {
			t.Errorf("%q matches %q, which lacks the prefix %q", text, input, p.Prefix)
		}
	})
}
