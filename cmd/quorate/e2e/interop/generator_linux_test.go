//go:build check || soak

package interop

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// A grammar holds the samples of the converter's table of verified directives, which describes its format.
type grammar struct {
	values map[string][]string
	groups [][]sample
}

type sample struct{ contexts, text string }

func readGrammar(t *testing.T) *grammar {
	text, err := os.ReadFile(filepath.Join(e2ekit.Root, "config/migrate/internal/httpd/verified.txt"))
	if err != nil {
		t.Fatal(err)
	}
	g := &grammar{values: map[string][]string{}}
	for line := range strings.Lines(string(text)) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch rest = strings.TrimSpace(rest); {
		case first == "" || first[0] == '#' || first[0] == '?':
		case first[0] == '@':
			g.values[first] = strings.Split(rest, " | ")
		case first[0] == '[':
			g.groups = append(g.groups, nil)
		default:
			g.groups[len(g.groups)-1] = append(g.groups[len(g.groups)-1], sample{first, rest})
		}
	}
	g.groups = slices.DeleteFunc(g.groups, func(group []sample) bool { return group == nil })
	return g
}

// A directive is a line of a configuration, or a section with its body.
type directive struct {
	text string
	body []*directive
}

// A configuration is the body of the main server.
type configuration []*directive

// format returns the text, and the directive on each line.
func (c configuration) format(indent string) (text string, lines []*directive) {
	for _, d := range c {
		text, lines = text+indent+d.text+"\n", append(lines, d)
		if name, ok := strings.CutPrefix(strings.Fields(d.text)[0], "<"); ok {
			inner, more := configuration(d.body).format(indent + "  ")
			text, lines = text+inner+indent+"</"+strings.TrimSuffix(name, ">")+">\n", append(append(lines, more...), d)
		}
	}
	return text, lines
}

func (c configuration) String() string {
	text, _ := c.format("")
	return text
}

// without returns a copy without the given directives and their bodies. The other leaves keep their identity.
func (c configuration) without(drop ...*directive) (rest configuration) {
	for _, d := range c {
		if !slices.Contains(drop, d) {
			if d.body != nil {
				d = &directive{d.text, configuration(d.body).without(drop...)}
			}
			rest = append(rest, d)
		}
	}
	return rest
}

// parseLines nests the lines of a sample, up to the end of the current section.
func parseLines(lines *[]string) (c configuration) {
	for len(*lines) > 0 {
		d := &directive{text: (*lines)[0]}
		if *lines = (*lines)[1:]; strings.HasPrefix(d.text, "</") {
			break
		} else if d.text[0] == '<' {
			d.body = parseLines(lines)
		}
		c = append(c, d)
	}
	return c
}

// A generator composes one configuration.
type generator struct {
	*grammar
	*rand.Rand
	groups [][]sample // a selection, so that the directives of a configuration often interact
}

var valueName = regexp.MustCompile(`@(=|[a-z]+)`)

func (g *generator) oneOf(values ...string) string { return values[g.IntN(len(values))] }

func (g *generator) expand(text string) string {
	first := ""
	return valueName.ReplaceAllStringFunc(text, func(name string) string {
		if name == "@=" {
			return first
		} else if g.values[name] == nil {
			return name
		}
		value := g.expand(g.oneOf(g.values[name]...))
		if first == "" {
			first = value
		}
		return value
	})
}

// sectionContexts maps the first letters of a section's name to the context of its body.
var sectionContexts = map[string]string{"<Lo": "L", "<If": "I", "<Di": "D", "<Fi": "D", "<Pr": "P"}

// body returns about n samples for a context. One in twenty is not verified there, and tests that
// the converter notices. The caller drops those that httpd rejects.
func (g *generator) body(context string, n, depth int) (c configuration) {
	for tries := 0; n > 0 && tries < 200; tries++ {
		group := g.groups[g.IntN(len(g.groups))]
		s := group[g.IntN(len(group))]
		inner := sectionContexts[s.text[:3]]
		if (!strings.Contains(s.contexts, context) && g.IntN(20) > 0) || (inner != "" && depth > 1) {
			continue
		}
		n--
		lines := strings.Split(g.expand(s.text), " ; ")
		if c = append(c, parseLines(&lines)...); inner != "" {
			c[len(c)-1].body = g.body(inner, 1+g.IntN(2), depth+1)
			if inner == "I" && g.IntN(8) == 0 {
				c = append(c, &directive{"<Else>", g.body(inner, 1, depth+1)})
			}
		}
	}
	return c
}

// generate returns the configuration for a seed, without the directives that every one has.
func (gr *grammar) generate(seed uint64) (c configuration) {
	g := &generator{grammar: gr, Rand: rand.New(rand.NewPCG(seed, 43))}
	for i, group := range gr.groups {
		for range []int{0, 1, 1, 3}[g.IntN(4)] + map[bool]int{true: 2}[i == 0] {
			g.groups = append(g.groups, group)
		}
	}
	// Most hosts serve something on all paths, so that the other directives have an effect.
	served := func() configuration {
		lines := strings.Split(g.expand(g.oneOf("ProxyPass / @backend/", "DocumentRoot /run/lab/www", "DocumentRoot /run/lab/www ; ProxyPass @path @backend@=",
			"DocumentRoot /run/lab/www ; JkMount /*.jsp app", "ProxyPass @path @backend@=",
			"<Proxy balancer://own> ; BalancerMember "+g.oneOf("http://127.0.0.1:8081", "http://127.0.0.1:8082", "ajp://127.0.0.1:8009")+" ; </Proxy> ; ProxyPass / balancer://own/")), " ; ")
		return parseLines(&lines)
	}
	hosts := []int{0, 1, 1, 2, 2, 3}[g.IntN(6)]
	if c = g.body("S", g.IntN(4)+map[bool]int{true: 4}[hosts == 0], 0); hosts == 0 {
		return append(c, served()...)
	}
	port := g.oneOf("80", "80", "8080", "443")
	for i := range hosts {
		if g.IntN(4) == 0 {
			port = g.oneOf("80", "443")
		}
		var lines []string
		if g.IntN(8) > 0 {
			lines = append(lines, "ServerName "+gr.values["@name"][i])
		}
		if g.IntN(4) == 0 {
			lines = append(lines, g.expand("ServerAlias @name"))
		}
		if port == "443" {
			lines = append(lines, "SSLEngine on")
			if g.IntN(3) == 0 {
				lines = append(lines, "SSLVerifyClient "+g.oneOf("require", "require", "optional"), "SSLCACertificateFile /run/lab/tls/"+g.oneOf("first.pem", "second.pem"))
			}
		}
		host := &directive{"<VirtualHost *:" + port + ">", slices.Concat(parseLines(&lines), g.body("V", 2+g.IntN(5), 0), served())}
		c = slices.Insert(c, len(c), host)
	}
	return append(c, g.body("S", g.IntN(2), 0)...)
}

var (
	pathInText = regexp.MustCompile(`/(app/admin|app|api|pub|private|old|docs|cgi-bin)\b`)
	portInText = regexp.MustCompile(`<VirtualHost \*:(\d+)>`)
)

// ports returns the ports on which a configuration listens.
func (c configuration) ports() (ports []string) {
	for _, m := range portInText.FindAllStringSubmatch(c.String(), -1) {
		if !slices.Contains(ports, m[1]) {
			ports = append(ports, m[1])
		}
	}
	if ports == nil {
		return []string{"80"}
	}
	return ports
}

// requests returns requests for the paths of a configuration, and around them.
func (c configuration) requests(seed uint64) (all []*testRequest) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 44))}
	paths, ports := append(pathInText.FindAllString(c.String(), -1), "", "", "/private", "/pub"), c.ports()
	for range 150 {
		path := g.oneOf(paths...)
		path += g.oneOf("", "/", "/", "/index.html", "/plan.txt", "/app.js", "/ok.txt", "/missing", "/page.jsp", "/report.pl", "x", "/a%2Fb", "/?debug=1", "/go?location=/inner/next", "/login"+innerCookie)
		if !strings.HasPrefix(path, "/") {
			path = "/" + path
		}
		r := &testRequest{
			URL:    urlOf(g.oneOf(ports...), g.oneOf("www.example", "www.example", "old.example", "shop.example", "other.test"), path),
			Method: g.oneOf("GET", "GET", "GET", "GET", "GET", "POST", "DELETE"), From: g.oneOf("127.0.0.1", "127.0.0.1", "10.1.2.3", "10.9.9.9", "203.0.113.7"),
			Headers: map[string]string{},
		}
		r.Certificate = strings.HasPrefix(r.URL, "https") && strings.Contains(c.String(), "SSLVerifyClient") && g.IntN(4) > 0
		for _, h := range [][]string{{"X-Team", "red", "blue"}, {"X-Forwarded-For", "10.1.2.3", "203.0.113.7"}, {"X-Forwarded-Proto", "http", "https"},
			{"User-Agent", "GoodBot"}, {"Authorization", "Basic YW5uOnNlY3JldA=="}, {"Cookie", "token=1"}} {
			if g.IntN(3) == 0 {
				r.Headers[h[0]] = g.oneOf(h[1:]...)
			}
		}
		all = append(all, r)
	}
	return all
}
