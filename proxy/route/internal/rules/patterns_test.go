package rules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/reason"
)

// outcomeOf returns the target that a worker receives, the Location of a redirect, or a status.
func outcomeOf(set *Set, text string) string {
	f, why := requestWithHeaders(text)
	if why != reason.None {
		return "invalid"
	}
	switch d := judge(set, f); {
	case d.Why == reason.None:
		return f.Path.Target
	case d.Why == reason.Redirected:
		return d.Location
	default:
		return fmt.Sprint(d.Status)
	}
}

// checkOutcomes takes pairs of a request and its expected outcome.
func checkOutcomes(t *testing.T, rules []fsm.Rule, pairs ...string) {
	t.Helper()
	set := compile(rules...)
	for i := 0; i < len(pairs); i += 2 {
		if got := outcomeOf(set, pairs[i]); got != pairs[i+1] {
			t.Errorf("%q: got %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

func when(conditions ...fsm.Condition) []fsm.Condition { return conditions }

func TestPathRegexSeesDecodedPathWithoutParameters(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{PathRegex: `\.jsp$`, PathPrefix: "/shop", Action: "reject", Status: 410},
		{PathRegex: `^/admin/.*$`, Action: "reject", Status: 403},
		{PathRegex: `(?i)^/secret`, Action: "reject", Status: 401},
	},
		"/shop/a.jsp", "410", "/shop/a.js%70", "410", "/shop;x/a.jsp;jsessionid=1?q", "410",
		"/a.jsp", "/a.jsp", "/shop/a?.jsp", "/shop/a?.jsp", "/shop/a;.jsp", "/shop/a;.jsp",
		"/admin/%0A", "403", "/admin/%ff", "403", "/x/../admin/", "403", "//admin/", "400", "/x/admin/", "/x/admin/",
		"/SeCrEt", "401")
}

func TestHostPatterns(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{Hosts: []string{"*"}, Action: "reject", Status: 421},
		{Hosts: []string{"WWW.*", "shop-?.example.org."}, PathPrefix: "/a", Action: "reject", Status: 410},
		{Hosts: []string{"*.test.*"}, Ports: []int{81}, Action: "reject", Status: 411},
		{Hosts: []string{"*.dev.*"}, Action: "reject", Status: 412},
	},
		"/a | Host: www.example.org", "410", "/a | Host: Shop-1.example.org.:80", "410", "/b | Host: www.a", "/b",
		"/a | Host: shop-12.example.org", "421", "/a | Host: awww.example", "421", "/a | Host: a.test.b", "421",
		"/ | Host: a.b.dev.c.d", "412", "/ | Host: dev.c", "421")
}

func TestConditions(t *testing.T) {
	for _, c := range []struct {
		condition fsm.Condition
		yes, no   []string
	}{
		{fsm.Condition{Header: "X-A"}, []string{"/ | x-a: ", "/ | X-A: 1"}, []string{"/", "/ | X-AB: 1"}},
		{fsm.Condition{Header: "X-A", Equals: "b"}, []string{"/ | X-A: b"}, []string{"/", "/ | X-A: B", "/ | X-A: a, b"}},
		{fsm.Condition{Header: "X-A", Regex: "^$"}, []string{"/ | X-A: "}, []string{"/", "/ | X-A: b"}},
		{fsm.Condition{Cookie: "beta", Equals: "1"}, []string{"/ | Cookie: a=2;beta=1", `/ | Cookie: a | Cookie: beta = "1" `}, []string{"/", "/ | Cookie: Beta=1", "/ | Cookie: a=beta=1", "/ | Cookie: xbeta=1"}},
		{fsm.Condition{Query: "a b", Equals: "ü&%"}, []string{"/?a+b=%C3%BC%26%25", "/?x&%61%20b=ü%26%"}, []string{"/", "/?x=a+b=%C3%BC%26%25"}},
		{fsm.Condition{Query: "debug"}, []string{"/?debug", "/?a&debug="}, []string{"/?debugger", "/?a=debug"}},
		{fsm.Condition{Field: "query", Regex: "^a=%31$"}, []string{"/?a=%31"}, []string{"/", "/?a=1"}},
		{fsm.Condition{Field: "query", Regex: "^$"}, []string{"/", "/?"}, []string{"/?a"}},
		{fsm.Condition{Field: "host", Equals: "a.example"}, []string{"/ | Host: A.example.:80"}, []string{"/"}},
		{fsm.Condition{Field: "path", Regex: "^/a$"}, []string{"/%61;b"}, []string{"/b"}},
		{fsm.Condition{Field: "method", Equals: "GET"}, []string{"/"}, nil},
	} {
		for _, c.condition.Not = range []bool{false, true} {
			set := compile(fsm.Rule{When: when(c.condition), Action: "reject", Status: 410})
			for holds, list := range map[bool][]string{true: c.yes, false: c.no} {
				for _, text := range list {
					if got := outcomeOf(set, text); (got == "410") != (holds != c.condition.Not) {
						t.Errorf("%+v: %q: got %s", c.condition, text, got)
					}
				}
			}
		}
	}
}

// Whichever value the worker reads, repeating a subject neither evades a restriction nor gains an
// exemption.
func TestRepeatedValuesCannotEvadeAccessKeys(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{PathPrefix: "/a", When: when(fsm.Condition{Query: "op", Equals: "delete"}), Action: "reject", Status: 410},
		{PathPrefix: "/b", When: when(fsm.Condition{Header: "X-Role", Equals: "user", Not: true}), Action: "reject", Status: 411},
		{PathPrefix: "/c", When: when(fsm.Condition{Query: "op", Regex: "^(view|list)$"}), AllowClients: []string{"all"}},
		{PathPrefix: "/c", AllowClients: []string{"none"}},
		{PathPrefix: "/d", When: when(fsm.Condition{Cookie: "op", Equals: "view"}), Action: "route"},
		{PathPrefix: "/d", When: when(fsm.Condition{Cookie: "op", Equals: "delete"}), Action: "reject", Status: 412},
		{PathPrefix: "/d", Action: "route"},
	},
		"/a?op=view&op=delete", "410", "/a?op=delete&op=view", "410", "/a?op=view&op=list", "/a?op=view&op=list",
		"/b | X-Role: user | X-Role: admin", "411", "/b | X-Role: admin | X-Role: user", "411", "/b | X-Role: user | X-Role: user", "/b",
		"/c?op=view&op=list", "/c?op=view&op=list", "/c?op=view&op=delete", "403", "/c?%6fp=delete&op=view", "403",
		"/d | Cookie: op=view; op=other", "/d", "/d | Cookie: op=view | Cookie: op=delete", "412")
}

func TestRewritePath(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{PathRegex: `^/old/(.*)\.do$`, RewritePath: "/v2/$1/größe $$"},
		{PathRegex: `^/strip(.*)`, RewritePath: "$1"},
		{PathRegex: `^/half/(.*%2)`, RewritePath: "/v2/${1}e"},
		{PathRegex: `^/opt(/x)?`, RewritePath: "/v2$1"},
		{PathPrefix: "/page", When: when(fsm.Condition{Query: "id", Regex: "(?P<id>.+)"}), RewritePath: "/v2/${id}"},
		{PathPrefix: "/raw", When: when(fsm.Condition{Field: "query", Regex: "^id=(?P<id>.*)"}), RewritePath: "/v2/${id}"},
		{PathPrefix: "/old", ReplacePrefix: "/shop"},
	},
		"/old/a/b.do?x=%26", "/v2/a/b/gr%C3%B6%C3%9Fe%20$?x=%26",
		"/old/a.do;jsessionid=1.w3", "/v2/a/gr%C3%B6%C3%9Fe%20$;jsessionid=1.w3",
		"/old/...do", "400", "/old/%2e%2e.do", "400", "/old/a", "/shop/a",
		"/strip", "/", "/strip;jsessionid=1", "/;jsessionid=1", "/stripx", "/x", "/strip//x", "/x", "/strip..", "400",
		"/strip/a%3Fb%23%3B%2B+%0D%0A", "/a%3Fb%23%3B%2B+%0D%0A", "/strip/%252e%252e/a%2Fb%252F", "/%252e%252e/a%2Fb%252F",
		"/strip;a/cars;color=red/2020;b", "/cars;color=red/2020;b",
		"/half/a%2F", "/v2/a%252e", "/opt", "/v2",
		"/page?id=a%3Fb;c%25+d", "/v2/a%3Fb%3Bc%25%20d?id=a%3Fb;c%25+d", "/page?id=/a", "/v2/a?id=/a", "/page?id=&id=b", "/v2/b?id=&id=b",
		"/page?id=../admin", "400", "/page?id=%5C", "400", "/page?id=%00", "400",
		"/raw?id=%2e%2e", "400", "/raw?id=%252e%3F", "/v2/%252e%3F?id=%252e%3F",
		"/page?id="+strings.Repeat("%20", 6000), "400")
}

func TestRewriteQuery(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{PathRegex: `^/p/(.*)`, RewritePath: "/v2", RewriteQuery: new("id=$1&$query")},
		{PathPrefix: "/drop", RewriteQuery: new(""), ReplacePrefix: "/shop"},
		{PathPrefix: "/h", When: when(fsm.Condition{Header: "X-A", Regex: "(?P<a>.*)"}), RewriteQuery: new("$query&a=${a}&from=$scheme-$host")},
		{PathPrefix: "/q", When: when(fsm.Condition{Field: "query", Regex: "^old=(?P<v>[^&]*)"}), RewriteQuery: new("new=${v}")},
	},
		"/p/1", "/v2?id=1", "/p/1;jsessionid=2?a=b", "/v2;jsessionid=2?id=1&a=b",
		"/p/1&admin=1", "/v2?id=1%26admin%3D1", "/p/1%26a+%23%2526", "/v2?id=1%26a%2B%23%2526",
		"/drop/a?b", "/shop/a", "/h | X-A: 1&b=2 #", "/h?a=1%26b%3D2%20%23&from=http-shop.example",
		"/q?old=a%26+b&c", "/q?new=a%26+b")
}

func TestRewrittenRequestMustPassAccessKeys(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{
		{PathRegex: `^/public/(.*)`, Action: "route", AllowClients: []string{"all"}, RewritePath: "/shop/$1"},
		{PathRegex: `^/do/(.*)`, RewriteQuery: new("op=$1")},
		{PathPrefix: "/released", ReplacePrefix: "/shop/admin"},
		{PathPrefix: "/shop/admin/health", AllowClients: []string{"all"}},
		{PathPrefix: "/shop/admin", AllowClients: []string{"10.0.0.0/8"}},
		{PathPrefix: "/shop/cert", ClientCertificate: "required"},
		{PathPrefix: "/shop/moved", Action: "redirect", To: "/public/moved"},
		{PathRegex: `\.bak$`, Action: "reject", Status: 410},
		{When: when(fsm.Condition{Query: "op", Equals: "delete"}), Action: "reject", Status: 411},
		{PathRegex: `^/closed/(.*)`, AllowClients: []string{"none"}, RewritePath: "/shop/admin/health"},
	},
		"/public/a", "/shop/a", "/public/admin/health", "/shop/admin/health", "/public/moved", "/shop/moved",
		"/public/admin", "403", "/public/%61dmin;x/y", "403", "/public//admin", "403", "/public/cert", "403",
		"/public/admin%2Fx", "403", "/public/x%2F..%2Fadmin", "400",
		"/public/a.bak", "410", "/public/moved/a.bak", "410", "/do/delete", "411", "/closed/a", "403",
		"/released/x", "/shop/admin/x")
}

func TestRedirectCaptures(t *testing.T) {
	redirect := func(pattern, to string, conditions ...fsm.Condition) fsm.Rule {
		return fsm.Rule{PathRegex: pattern, When: conditions, Action: "redirect", To: to}
	}
	keeping := redirect("^/keep", "https://${site}/", fsm.Condition{Field: "host", Regex: `^www\.?(?P<site>.*)$`})
	keeping.KeepPath = true
	checkOutcomes(t, []fsm.Rule{
		{PathPrefix: "/literal", Action: "redirect", To: "/$1/$host/$$"},
		redirect(`^/a/(.*)`, "https://$host/b/$1?$query"),
		redirect(`^/local(.*)`, "/$1"),
		redirect(`^/glued(.*)`, "https://example.org$1"),
		redirect(`^/tenant/(.*)`, "$scheme://$1.example.org/"),
		redirect(`^/search/(.*)`, "/find?q=$1#$1"),
		redirect(`^/next`, "${to}", fsm.Condition{Query: "to", Regex: "(?P<to>.*)"}),
		keeping,
	},
		"/literal", "/$1/$host/$$",
		"/a/x%20y;jsessionid=1?q=1", "https://shop.example/b/x%20y;jsessionid=1?q=1", "/a/%0D%0AX:%20y", "https://shop.example/b/%0D%0AX:%20y",
		"/a/ | Host: [::1]:8080", "https://[::1]/b/", "/a/ | Host: a;b", "400", "/a/ | Host: ", "400",
		"/local/other.example", "/other.example", "/local///other.example", "/other.example", "/local..", "400",
		"/glued.other.example", "https://example.org/.other.example", "/glued@other.example", "https://example.org/@other.example", "/glued/x", "https://example.org/x",
		"/tenant/a", "http://a.example.org/", "/tenant/other.example/", "400", "/tenant/other.example%23", "400", "/tenant/a@b", "400",
		"/search/a&b%23", "/find?q=a%26b%23#a%26b%23",
		"/next?to=//other.example", "/other.example", "/next?to=https://other.example", "/https://other.example", "/next?to=/%5Cother.example", "400", "/next?to=/%09/other.example", "/%09/other.example",
		"/keep/x?y | Host: www.shop.example", "https://shop.example/keep/x?y", "/keep | Host: www", "400")
}

// Package config rejects an invalid pattern. One that arrives anyway does not remove a restriction.
func TestInvalidPatternFailsClosed(t *testing.T) {
	checkOutcomes(t, []fsm.Rule{{PathPrefix: "/a", PathRegex: "(", AllowClients: []string{"none"}}}, "/a", "500", "/b", "/b")
}

func TestExplainDescribesPatterns(t *testing.T) {
	set := compile(
		fsm.Rule{When: when(fsm.Condition{Header: "X-Api-Key", Equals: "hunter2"}), Action: "route"},
		fsm.Rule{PathRegex: `^/old/(.*)`, When: when(fsm.Condition{Query: "lang", Regex: "(?P<lang>de|fr)"}), RewritePath: "/v2/${lang}/$1"},
		fsm.Rule{PathPrefix: "/v2/de", AllowClients: []string{"none"}})
	f, _ := requestWithHeaders("/old/a?lang=de | X-Api-Key: guess")
	want := `shared.rules[0] does not apply: it requires that header X-Api-Key has the configured value, but the request has "guess"
shared.rules[1] for all requests where the path matches ^/old/(.*) and query parameter lang matches (?P<lang>de|fr): rewrite_path /v2/${lang}/$1
shared.rules[1] captures ${lang} = "de", $1 = "a"
/old/a?lang=de is rewritten to /v2/de/a?lang=de
shared.rules[2] for /v2/de also applies, because of the rewritten request: allow_clients none`
	wantExplanation(t, set, f, want)
}

func TestSetsSharePatterns(t *testing.T) {
	first := compile(fsm.Rule{PathRegex: "^/shared/[0-9]+", Action: "reject"})
	if second := compile(first.List[0].Rule); first.List[0].pathRegex != second.List[0].pathRegex {
		t.Error("the pattern was compiled again for another set")
	}
}

// Anchored patterns are indexed by their literal start, so other requests do not evaluate them.
func TestAnchoredPatternsAreIndexed(t *testing.T) {
	var rules []fsm.Rule
	for i := range 100 {
		rules = append(rules, fsm.Rule{PathRegex: fmt.Sprintf(`^/old/%d/(.*)`, i), When: when(fsm.Condition{Header: "X-A", Not: true}), RewritePath: "/v2/$1"})
	}
	set := compile(rules...)
	for i := range set.List {
		if i != 42 {
			set.List[i].pathRegex = &ruletext.Pattern{} // panics if it is evaluated
		}
	}
	if got := outcomeOf(set, "/old/42/a"); got != "/v2/a" {
		t.Errorf("got %s, want /v2/a", got)
	}
	f, _ := requestWithHeaders("/shop/a?b=c")
	var m Matched
	if allocations := testing.AllocsPerRun(100, func() { set.Match(f, &m); m.Reset() }); allocations != 0 {
		t.Errorf("a request that no rule concerns allocates %v times", allocations)
	}
}

func TestExplainMasksQuerySecrets(t *testing.T) {
	f, _ := requestWithHeaders("/a?b=1")
	got := explain(compile(fsm.Rule{RewriteQuery: new("api_key=hunter2&$query")}), f)
	if strings.Contains(got, "hunter2") || !strings.Contains(got, "is rewritten to /a?api_key=*&b=1") {
		t.Errorf("got:\n%s", got)
	}
}

func TestExplainMasksPathSecrets(t *testing.T) {
	for _, rule := range []fsm.Rule{{RewritePath: "/b;pwd=hunter2"}, {PathPrefix: "/a", ReplacePrefix: "/b;pwd=hunter2"}} {
		f, _ := requestWithHeaders("/a")
		got := explain(compile(rule), f)
		if strings.Contains(got, "hunter2") || !strings.Contains(got, "/b;pwd=*") {
			t.Errorf("got:\n%s", got)
		}
	}
}

func TestExplainDescribesTheFirstUnmetConditionOfTenRules(t *testing.T) {
	rules := []fsm.Rule{
		{Hosts: []string{"other.example"}, When: when(fsm.Condition{Header: "X"}), Action: "reject"},
		{Ports: []int{8443}, When: when(fsm.Condition{Header: "X"}), Action: "reject"},
		{PathPrefix: "/v2", When: when(fsm.Condition{Header: "X"}), Action: "reject"},
	}
	var want []string
	for i := range 11 {
		rules = append(rules, fsm.Rule{Hosts: []string{"shop.example"}, Action: "reject",
			When: when(fsm.Condition{Header: "A"}, fsm.Condition{Header: "X"}, fsm.Condition{Header: "Y"})})
		want = append(want, fmt.Sprintf("shared.rules[%d] does not apply: it requires that header X is present, but the request has none", i+3))
	}
	f, _ := requestWithHeaders("/shop | A: 1")
	wantExplanation(t, compile(rules...), f, strings.Join(want[:10], "\n"))
}

func TestConditionsAreDescribedWithTheirSubject(t *testing.T) {
	for want, c := range map[string]fsm.Condition{
		"header X is absent":                  {Header: "X", Not: true},
		"cookie beta is present":              {Cookie: "beta"},
		"query parameter q does not match ^a": {Query: "q", Regex: "^a", Not: true},
		"the query string is present":         {Field: "query"},
		`the method is "GET"`:                 {Field: "method", Equals: "GET"},
	} {
		if got := (&condition{Condition: c}).describe(fsm.OrdinaryValues); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
