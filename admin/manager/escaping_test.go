package manager

import (
	"encoding/xml"
	"io"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
)

// pageStructure returns the elements of a page with their attribute names, in order. It fails the
// test if a link points outside the manager page.
func pageStructure(t interface{ Fatalf(string, ...any) }, text string) (elements []string) {
	d := xml.NewDecoder(strings.NewReader(text))
	d.Strict, d.AutoClose, d.Entity = false, xml.HTMLAutoClose, xml.HTMLEntity
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	for {
		token, err := d.Token()
		if err == io.EOF {
			return elements
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if e, ok := token.(xml.StartElement); ok {
			name := e.Name.Local
			for _, a := range e.Attr {
				name += " " + a.Name.Local
				if a.Name.Local == "href" && !strings.HasPrefix(a.Value, admin.ManagerPath+"?nonce=NONCE") {
					t.Fatalf("link to %q", a.Value)
				}
			}
			elements = append(elements, name)
		}
	}
}

// renderWithNames renders a page in which every name that a worker or operator controls is s.
func renderWithNames(t interface{ Fatalf(string, ...any) }, s string) string {
	n := &fsm.Node{Route: fsm.JVMRoute(s), Hold: fsm.Hold{Mode: fsm.HoldDrain, By: s, Reason: s}}
	n.Config = fsm.NodeConfig{Balancer: s, Domain: s, Type: s, Host: s}
	n.VHosts = []fsm.VHost{{ID: 1, Aliases: []string{s, s}, Contexts: []fsm.Context{
		{Path: fsm.Path(s), Status: fsm.Stopped, Hold: fsm.Hold{Mode: fsm.HoldAll, By: s}}}}}
	m := newManager(Config{Control: new(control.Control), AllowCmd: true, CheckNonce: true,
		Seen:     func(n *fsm.Node) query.Seen { return query.Seen{Node: n} },
		Requests: func(fsm.JVMRoute, int, fsm.Path) int64 { return 0 },
	})
	m.nonce = "NONCE"
	var b strings.Builder
	for _, p := range []page{
		{Stale: "1s", Groups: m.groupNodes([]*fsm.Node{n}), Refresh: m.linkTo(), Dump: m.linkTo(), Info: m.linkTo()},
		{Failed: "Command failed", Mess: s, Continue: m.linkTo()},
	} {
		p.Product, p.Replica = "quorate/"+s, s
		if err := m.page.Execute(&b, p); err != nil {
			t.Fatalf("%v", err)
		}
	}
	return b.String()
}

// Names cannot change the elements, attributes or link targets of the page.
func TestHostileNamesStayText(t *testing.T) {
	plain := pageStructure(t, renderWithNames(t, "a"))
	if len(plain) < 30 || !slices.Contains(plain, "a href") {
		t.Fatalf("the shape of a page is %q", plain)
	}
	for _, s := range []string{
		"<script>alert(1)</script>", `"><img src=x onerror=alert(1)>`, `' onmouseover='alert(1)`, "</style><script>", "</title><b>",
		"javascript:alert(1)", "data:text/html,x", "&lt;b&gt;", "&#60;b&#62;", "<!--", "]]>", "{{.}}", "\x00\xff\xfe<b>", "\u2028<b>", "a&b=c&Cmd=STOP-APP", "a+b c%41#d?e",
		"\r\nSet-Cookie: a=b", "//evil.example.com", "`<b>`",
	} {
		page := renderWithNames(t, s)
		if got := pageStructure(t, strings.Map(dropUnprintable, page)); !slices.Equal(got, plain) {
			t.Errorf("%q changes the page:\n%s", s, page)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.SampledFrom([]rune(`<>"'&=/;:#%+-!? ab`)))).Draw(t, "name")
		if s == "" {
			s = "a" // avoid an empty domain name, which the page renders differently
		}
		page := renderWithNames(t, s)
		if got := pageStructure(t, strings.Map(dropUnprintable, page)); !slices.Equal(got, plain) {
			t.Fatalf("%q changes the page:\n%s", s, page)
		}
	})
}

// Invisible characters in names are escaped, and names cannot change the direction of a line.
func TestNamesAreReadable(t *testing.T) {
	for s, want := range map[string]string{
		"":                      "",
		"app-1, Status: OK":     "app-1, Status: OK",
		"größe 日本":              "größe 日本",
		"a\u202eb\u200fc\u2066": `a\u202eb\u200fc\u2066`,
		"a\nb\x1b[31mc\x00\x7f": `a\nb\x1b[31mc\x00\x7f`,
		"a\xff":                 "a\ufffd",
		"LBGroup: שלום עולם,Flushwait: 10":  "LBGroup: \u2068שלום עולם\u2069,Flushwait: 10",
		"/متجر, Status: ENABLED Request: 3": "/\u2068متجر\u2069, Status: ENABLED Request: 3",
	} {
		if got := escapeInvisible(s); got != want {
			t.Errorf("%q: %q, want %q", s, got, want)
		}
	}
	page := renderWithNames(t, "a\u202eb")
	if strings.Contains(page, "\u202e") || strings.Count(page, `a\u202eb`) < 10 {
		t.Errorf("a name turns its line round:\n%s", page)
	}
}

// dropUnprintable removes the characters that encoding/xml rejects. Browsers show them as boxes.
func dropUnprintable(c rune) rune {
	isControl := c < ' ' && c != '\n' && c != '\t' && c != '\r'
	if isControl || c == 0xfffe || c == 0xffff {
		return -1
	}
	return c
}

// FuzzManagerQuery checks that parseQuery never panics and that it decodes what linkTo encodes.
func FuzzManagerQuery(f *testing.F) {
	f.Add("nonce=1&Cmd=STOP-APP&Range=CONTEXT&JVMRoute=w1&Alias=a,b&Context=%2Fshop", "/a+b c")
	f.Add("a=1&&b", "\r\n<>&=%")
	f.Add("Refresh=%zz", "")
	m := &manager{CheckNonce: true, nonce: "N"}
	f.Fuzz(func(t *testing.T, raw, value string) {
		if q, err := parseQuery(raw); err == nil {
			for name := range q {
				if name != strings.ToLower(name) {
					t.Fatalf("%q keeps the name %q", raw, name)
				}
			}
			planCommands(fsm.New(), q)
		}
		q, err := parseQuery(m.linkTo("JVMRoute", value, "Context", value)[1:])
		if err != nil || q["nonce"] != "N" || q["jvmroute"] != value || q["context"] != value || len(q) != 3 {
			t.Fatalf("%q came back as %q, %v", value, q, err)
		}
	})
}
