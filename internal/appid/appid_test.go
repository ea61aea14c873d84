package appid

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestParseSplitsAtTheFirstSlash(t *testing.T) {
	for text, want := range map[string]ID{
		"/shop":                     {Path: "/shop"},
		"Shop.Example/":             {"shop.example", "/"},
		"shop.example/a/B":          {"shop.example", "/a/B"},
		"https://shop.example/cart": {"shop.example", "/cart"},
		"shop":                      {Path: "shop"},
		"":                          {},
	} {
		if got := Parse(text); got != want {
			t.Errorf("%q: got %#v, want %#v", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("https://shop.example/cart")
	f.Fuzz(func(t *testing.T, text string) {
		id := Parse(text)
		if strings.Contains(id.Host, "/") || !strings.HasSuffix(text, string(id.Path)) {
			t.Errorf("%q: %#v", text, id)
		}
	})
}

func TestMainHostIsTheNameThatWorkersShare(t *testing.T) {
	for aliases, want := range map[string]string{
		"localhost":                        "",
		"*":                                "",
		"default-host app-1 10.0.0.1":      "",
		"localhost app-1.corp.example":     "",
		"www.shop.example Shop.Example:80": "shop.example",
		"*.a.example shop.example":         "shop.example",
		"alpha localhost shop.example":     "shop.example",
		"app-1.b.c www.shop.example":       "www.shop.example",
		"wiki localhost":                   "wiki",
	} {
		if got := MainHost(unlisted, strings.Fields(aliases), "app-1", "10.0.0.1"); got != want {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
	}
}

func TestSelectsMatchesAliasesAndWildcards(t *testing.T) {
	id := Parse("git.example/")
	for aliases, want := range map[string]bool{"GIT.example": true, "*.example": true, "*.test": false, "xit.example": false, "*": true, "sso.example localhost": false} {
		if id.Selects(strings.Fields(aliases), "/") != want || id.Selects(strings.Fields(aliases), "/api") {
			t.Errorf("%s: want %t at / only", aliases, want)
		}
	}
}

func TestSelectRefusesOnlyDifferentWorkersUnderDifferentHosts(t *testing.T) {
	const tomcats = "g1=git.example,localhost g2=www.git.example,git.example s1=sso.example,localhost"
	for _, c := range []struct{ deployments, selector, want string }{
		{"a=localhost b=localhost,node7", "/", "a b"},
		{"a=a.example,b.example b=b.example c=b.example,c.example", "/", "a b c"},
		{"a=git.example a=sso.example b=git.example b=sso.example", "/", "a a b b"},
		{"a=git.example a=sso.example b=git.example", "/", "one: git.example/, sso.example/"},
		{tomcats, "/", "one: git.example/, sso.example/"},
		{tomcats, "localhost/", "g1 s1"},
		{tomcats, "git.example/", "g1 g2"},
		{tomcats, "wiki.example/", ""},
		{tomcats + " d=localhost", "/", "one: git.example/, localhost/, sso.example/"},
		{tomcats + " d=localhost", "localhost/", "d"},
		{tomcats + " any=*", "git.example/", "g1 g2"},
		{tomcats + " any=*", "wiki.example/", "any"},
		{tomcats + " rest=*.example", "git.example/", "g1 g2"},
		{tomcats + " rest=*.example", "wiki.example/", "rest"},
		{"rest=*.example eu=*.eu.example", "shop.eu.example/", "eu"},
		{"rest=*.example eu=*.eu.example", "*.example/", "rest"},
	} {
		var all []Deployment
		for field := range strings.FieldsSeq(c.deployments) {
			worker, aliases, _ := strings.Cut(field, "=")
			all = append(all, Deployment{Worker: fsm.JVMRoute(worker), Aliases: strings.Split(aliases, ",")})
		}
		selected, err := Parse(c.selector).Select(all)
		var got []string
		for _, d := range selected {
			got = append(got, string(d.Worker))
		}
		if err != nil {
			_, candidates, _ := strings.Cut(err.Error(), "specify ")
			got = []string{candidates}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s of %s: got %q, want %q", c.selector, c.deployments, got, c.want)
		}
	}
}

func TestListedNameIsASiteWhateverItsSpelling(t *testing.T) {
	for _, name := range []string{"shop.example", "b2b.example", "intranet", "shop2", "app-1"} {
		settings := fsm.DefaultSettings()
		settings.Applications = []fsm.Application{{Context: "/", Hosts: []string{name}}}
		s := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Version: 6}, {Op: fsm.OpSettings, Settings: &settings}})
		if got := MainHost(s, []string{"localhost", "web7.corp.example", name}, "app-1", ""); got != name {
			t.Errorf("%s: the main host is %q", name, got)
		}
		n := &fsm.Node{Route: "app-1", VHosts: []fsm.VHost{{Aliases: []string{"localhost", name}, Contexts: []fsm.Context{{Path: "/"}}}}}
		both := append(SitesOf(s, n, "/"), Deployment{Worker: "other", Aliases: []string{"localhost"}})
		if _, err := (ID{Path: "/"}).Select(both); err == nil || !strings.Contains(err.Error(), name+"/") {
			t.Errorf("%s: beside another product, the path gives %v", name, err)
		}
	}
}

func TestPathAloneSelectsEveryHost(t *testing.T) {
	if !Parse("/api").Selects([]string{"git.example"}, "/api") {
		t.Error("/api does not select git.example/api")
	}
}

func TestEnclosesComparesWholeSegments(t *testing.T) {
	for paths, want := range map[string]bool{"/ /a": true, "/a /a/b": true, "/ /": false, "/a /a": false, "/a /ab": false, "/a/b /a": false} {
		outer, inner, _ := strings.Cut(paths, " ")
		if got := Encloses(outer, inner); got != want {
			t.Errorf("%s: got %t", paths, got)
		}
	}
}
