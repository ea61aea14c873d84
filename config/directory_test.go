package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const companySites = `shared:
  sites:
    - {hosts: [shop.example, www.shop.example], balancer: shop}
    - {hosts: ["*.blog.example"], balancer: blog}
    - {hosts: [store.blog.example], balancer: shop}
    - {hosts: [portal.example], balancer: home}
    - {hosts: [portal.example], path: /billing, balancer: billing}
`

// loadCompany loads a directory with companySites and empty files for its teams. The changes replace or add
// files, and the text "-" deletes one. Messages have paths that are relative to the directory.
func loadCompany(t *testing.T, changes map[string]string) (c *Config, errText string) {
	t.Helper()
	files := map[string]string{"shared.yaml": companySites, "teams/shop.yaml": "", "teams/blog.yaml": "", "teams/home.yaml": "", "teams/billing.yaml": ""}
	maps.Copy(files, changes)
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "teams"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if text == "-" {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	relative := func(text string) string {
		return filepath.ToSlash(strings.ReplaceAll(text, dir+string(filepath.Separator), ""))
	}
	c, err := LoadDirectory(dir)
	if err != nil {
		return nil, relative(err.Error())
	}
	for i, warning := range c.Warnings {
		c.Warnings[i] = relative(warning)
	}
	return c, ""
}

func TestDirectoryEqualsTheSameSettingsInOneFile(t *testing.T) {
	const (
		operator = "    - {path_prefix: /manager, action: reject}\n"
		billing  = "    - {hosts: [portal.example], path_prefix: /billing, allow_clients: [10.0.0.0/8]}\n"
		shop     = "    - {hosts: [shop.example], path: /old, action: redirect, to: /new}\n"
		item     = "  applications: [{context: /, balancer: shop, min_workers: 2}]\n"
	)
	merged, errText := loadCompany(t, map[string]string{
		"shared.yaml":        companySites + "  rules:\n" + operator,
		"teams/shop.yaml":    toUTF16("shared:\n  rules:\n" + shop + item),
		"teams/billing.yaml": "\ufeffrules:\r\n" + billing + "applications:\r\n",
		"teams/blog.yaml":    "# Nothing yet.\n",
		"teams/README":       "Each team has a file.",
		"teams/.#shop.yaml":  "an editor's lock",
	})
	single, err := LoadShared("q.yaml", []byte(companySites+"  rules:\n"+operator+billing+shop+item))
	if errText != "" || err != nil {
		t.Fatal(errText, err)
	}
	if got, want := string(merged.SharedText()), string(single.SharedText()); got != want {
		t.Errorf("the directory has\n%s\nand the file\n%s", got, want)
	}
}

func TestDirectoryWithoutItemsDeletesThem(t *testing.T) {
	c, errText := loadCompany(t, nil)
	if errText != "" {
		t.Fatal(errText)
	}
	if text := string(c.SharedText()); !strings.Contains(text, "rules: [], applications: []") {
		t.Errorf("the directory has %s", text)
	}
}

func TestMalformedDirectoriesAreRefusedWithFileAndLine(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"shared.yaml", "-", "configuration shared.yaml: file does not exist; a directory needs this file"},
		{"shared.yaml", "shared: [\n", "shared.yaml:2: invalid YAML"},
		{"teams/blog.yaml", "-", "shared.yaml:4: shared.sites[1].balancer: blog: the file teams/blog.yaml is missing"},
		{"teams/shop.yaml", "-", "shared.yaml:3: shared.sites[0].balancer: shop: the file teams/shop.yaml is missing"},
		{"teams/shop.yml", "rules: []", "teams/shop.yml:1: a team's file must be named shop.yaml"},
		{"teams/shpo.yaml", "rules: [{compress: true}]", "teams/shpo.yaml:1: no site in shared.yaml has the balancer shpo"},
		{"teams/shop.yaml", "rules: []\nsites: []", "teams/shop.yaml:2: sites: []: a team's file has only applications and rules"},
		{"teams/shop.yaml", "shared:\n  workers: []", "teams/shop.yaml:2: workers: []: a team's file has only"},
		{"teams/shop.yaml", "rules: []\nrules: []", "teams/shop.yaml:2: rules: []: duplicate key, first defined on line 1"},
		{"teams/shop.yaml", "- hosts: [shop.example]", "teams/shop.yaml:1: a team's file must be a YAML mapping"},
		{"teams/shop.yaml", "\nrules: {compress: true}", "teams/shop.yaml:2: shared.rules: {...}: must be a list"},
		{"teams/shop.yaml", "rules: []\n---\nrules: []", "teams/shop.yaml:2: multiple YAML documents"},
		{"teams/shop.yaml", "rules:\n- hosts: [shop.example]\n  compress: maybe", "teams/shop.yaml:3: shared.rules[0].compress: maybe: "},
		{"teams/shop.yaml", "applications:\n- {context: /, balancer: shop, min_worker: 1}", "teams/shop.yaml:2: shared.applications[0].min_worker: 1: unknown setting"},
	} {
		_, got := loadCompany(t, map[string]string{c.file: c.text})
		hasSeveral := strings.HasSuffix(got, " errors")
		if !strings.HasPrefix(got, c.want) || hasSeveral {
			t.Errorf("%s with %q: got %q, want only %q", c.file, c.text, got, c.want)
		}
	}
}

func TestErrorsOfADirectoryAreSortedByFile(t *testing.T) {
	const wrong = "rules: [{compress: true}]"
	_, got := loadCompany(t, map[string]string{"teams/shop.yaml": wrong, "teams/blog.yaml": "\n\n" + wrong})
	if !strings.HasPrefix(got, "teams/blog.yaml:3: shared.rules[0]") || !strings.Contains(got, "\nteams/shop.yaml:1: shared.rules[1]") {
		t.Error(got)
	}
}

func TestTeamRulesStayWithinTheirSites(t *testing.T) {
	const own = "when: [{field: registered_balancer, equals: %s}]"
	for _, c := range []struct{ team, match, want string }{
		{"shop", "hosts: [Shop.Example., www.shop.example, store.blog.example]", ""},
		{"shop", fmt.Sprintf(own, "shop"), ""},
		{"blog", "hosts: [one.blog.example, '*.eu.blog.example']", ""},
		{"blog", "hosts: ['*.blog.example'], " + fmt.Sprintf(own, "blog"), ""},
		{"billing", "hosts: [portal.example], path_prefix: /billing", ""},
		{"billing", "hosts: [portal.example], path_prefix: /billing/old*", ""},
		{"billing", "hosts: [portal.example], path: /billing", ""},
		{"home", "hosts: [portal.example], path: /", ""},
		{"home", "hosts: [portal.example], path_prefix: /bill", ""},
		{"home", "hosts: [portal.example], " + fmt.Sprintf(own, "home"), ""},

		{"shop", "path_prefix: /cart", "would apply to the sites of all teams"},
		{"shop", fmt.Sprintf(own, "blog"), "would apply to the sites of all teams"},
		{"shop", "when: [{field: registered_balancer, equals: shop, not: true}]", "would apply to the sites of all teams"},
		{"shop", "when: [{header: X-Team, equals: shop}]", "would apply to the sites of all teams"},
		{"shop", "hosts: ['*']", "can match the sites of other teams"},
		{"shop", "hosts: ['shop.*']", "can match the sites of other teams"},
		{"shop", "hosts: ['*.shop.example']", "no site has *.shop.example/"},
		{"shop", "hosts: [shop.example, one.blog.example]", "one.blog.example/ belongs to the balancer blog"},
		{"shop", "hosts: [portal.example], " + fmt.Sprintf(own, "shop"), "portal.example/ belongs to the balancer home"},
		{"blog", "hosts: [store.blog.example]", "belongs to the balancer shop"},
		{"blog", "hosts: ['*.blog.example']", "also applies to store.blog.example/ of the balancer shop"},
		{"blog", "hosts: ['*.blog.example'], path: /a", "also applies to store.blog.example/ of the balancer shop"},
		{"billing", "hosts: [portal.example]", "belongs to the balancer home"},
		{"billing", "hosts: [portal.example], path_prefix: /billing*", "belongs to the balancer home"},
		{"billing", "hosts: [portal.example], path_regex: ^/billing/", "belongs to the balancer home"},
		{"home", "hosts: [portal.example]", "also applies to portal.example/billing of the balancer billing"},
		{"home", "hosts: [portal.example], path_prefix: /bill*", "also applies to portal.example/billing"},
		{"home", "hosts: [portal.example], path: /billing/a", "belongs to the balancer billing"},
	} {
		wantTeamItem(t, c.team, "rules:\n- {compress: true, "+c.match+"}", c.want)
	}
}

func TestTeamApplicationsStayWithinTheirSites(t *testing.T) {
	for _, c := range []struct{ team, item, want string }{
		{"shop", "context: /, hosts: [shop.example]", ""},
		{"home", "context: /, hosts: [portal.example]", ""},
		{"billing", "context: /, balancer: billing", ""},
		{"shop", "context: /, balancer: shop, affinity_cookie: R, affinity_cookie_domain: .Shop.Example", ""},

		{"shop", "context: /", "would apply to the sites of all teams"},
		{"shop", "context: /, balancer: blog", "is not this team's balancer"},
		{"billing", "context: /, hosts: [portal.example]", "belongs to the balancer home"},
		{"home", "context: /billing, hosts: [portal.example]", "belongs to the balancer billing"},
		{"blog", "context: /, hosts: ['*.blog.example']", "also applies to store.blog.example/"},
		{"blog", "context: /, balancer: blog, affinity_cookie: R, affinity_cookie_domain: Blog.Example", "includes store.blog.example/"},
		{"home", "context: /, balancer: home, affinity_cookie: R, affinity_cookie_domain: portal.example", "includes portal.example/billing"},
		{"shop", "context: /, balancer: shop, worker_tls: {verify: none}", "is not allowed in a team's file"},
	} {
		wantTeamItem(t, c.team, "applications:\n- {"+c.item+"}", c.want)
	}
}

// wantTeamItem checks that a team's file is accepted if want is empty, and is otherwise refused in its second line.
func wantTeamItem(t *testing.T, team, text, want string) {
	t.Helper()
	file := "teams/" + team + ".yaml"
	_, got := loadCompany(t, map[string]string{file: text})
	if want == "" && got != "" {
		t.Errorf("%s %s: refused: %s", team, text, got)
	}
	if want != "" && (!strings.HasPrefix(got, file+":2: ") || !strings.Contains(got, want)) {
		t.Errorf("%s %s: got %q, want %q", team, text, got, want)
	}
}

func TestOnlyTheOperatorHasKeysThatReachBeyondASite(t *testing.T) {
	var refused []string
	for section, allowed := range map[reflect.Type][]string{reflect.TypeFor[Rule](): teamRuleKeys, reflect.TypeFor[Application](): teamApplicationKeys} {
		for _, f := range fieldsOf(section) {
			if !slices.Contains(allowed, f.name) {
				refused = append(refused, f.name)
			}
		}
	}
	slices.Sort(refused)
	const want = "balancer encoded_backslash encoded_slash error_page_files fallback index log precompressed replace_prefix request_header_files " +
		"rewrite_path rewrite_query rewrite_response root upgrade_protocols worker_tls"
	if got := strings.Join(refused, " "); got != want {
		t.Errorf("teams cannot use %s; decide about the new key, and list it in docs/teams.md", got)
	}
	for _, key := range []string{"replace_prefix: /", "action: route, balancer: blog", "action: files, root: /srv"} {
		wantTeamItem(t, "shop", "rules:\n- {hosts: [shop.example], path_prefix: /a, "+key+"}", "is not allowed in a team's file")
	}
	wantTeamItem(t, "shop", "rules:\n- {hosts: [shop.example], error_page_files: {503: /etc/hostname}}", "write the page into error_pages")
}

// The replicas remove the identity headers of any rule from the requests of all sites.
func TestTeamsLoginCannotAffectOtherSites(t *testing.T) {
	const refused = ": is not allowed in a team's file"
	for auth, want := range map[string]string{
		"type: none": "",
		"type: basic, file: /etc/quorate/users, realm: Shop, users: [ann]":         "",
		"type: basic, file: /etc/quorate/users, user_header: X-Api-Key":            "auth.user_header: X-Api-Key" + refused,
		"type: forward, url: 'http://sso.example/', identity_headers: [X-Api-Key]": "auth.identity_headers",
		"type: forward, url: 'http://billing-1.example/'":                          "auth.url: http://billing-1.example/" + refused,
	} {
		wantTeamItem(t, "shop", "rules:\n- {hosts: [shop.example], auth: {"+auth+"}}", want)
	}
}

func TestTeamThatExemptsItsHostFromTheOperatorsRuleIsWarned(t *testing.T) {
	const shop = "rules:\n- {hosts: [shop.example], compress: true}\n- {hosts: [shop.example], judge: false}"
	for operator, want := range map[string]string{
		`[{hosts: ["*"], action: reject}]`:                                         `teams/shop.yaml:2: shared.rules[1].hosts[0]: shop.example: exempts this host from the rule for "*" at shared.yaml:8`,
		`[{hosts: ["*"], action: reject}, {hosts: [shop.example], action: route}]`: "",
		`[{hosts: ["*"], action: reject}, {hosts: ["*.example"], action: route}]`:  "",
		`[{path: /a, action: reject}]`:                                             "",
	} {
		c, errText := loadCompany(t, map[string]string{"shared.yaml": companySites + "  rules: " + operator, "teams/shop.yaml": shop})
		if errText != "" {
			t.Fatal(errText)
		}
		got := strings.Join(c.Warnings, "\n")
		if !strings.HasPrefix(got, want) || len(c.Warnings) != min(len(want), 1) {
			t.Errorf("%s: the warnings are %q, want %q", operator, got, want)
		}
	}
}

// No text of a team's file changes the sites or the operator's rule, or adds a rule for all hosts.
func FuzzTeamFile(f *testing.F) {
	f.Add("rules: [{hosts: [shop.example], path_prefix: /a*, compress: true}]")
	f.Add("shared: {applications: [&a {context: /, balancer: shop}], rules: [*a]}")
	f.Add(`{"rules": [{"when": [{"field": "registered_balancer", "equals": "shop"}], "judge": false}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		operator := companySites + "  rules: [{path: /manager, action: reject}]\n"
		c, errText := loadCompany(t, map[string]string{"shared.yaml": operator, "teams/shop.yaml": text})
		if errText != "" {
			return
		}
		if len(c.Shared.Sites) != 5 || c.Shared.Rules[0].Path != "/manager" {
			t.Fatalf("the operator's settings have changed: %s", c.SharedText())
		}
		for _, r := range c.Shared.Rules[1:] {
			if len(r.Hosts) == 0 && len(r.When) == 0 {
				t.Fatalf("a rule applies to all hosts: %s", c.SharedText())
			}
		}
	})
}

func TestUnreadableTeamFilesAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	writeTestFile(t, "shared.yaml", "shared: {}\n", 0o600)
	if _, err := LoadDirectory("."); err != nil {
		t.Errorf("without teams: %v", err)
	}
	unreadable := filepath.Join("teams", "shop.yaml")
	if err := os.MkdirAll(unreadable, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := LoadDirectory("."); !strings.HasPrefix(fmt.Sprint(err), "configuration "+unreadable+": ") {
		t.Errorf("a directory in place of a file: %v", err)
	}
}
