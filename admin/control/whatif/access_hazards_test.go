package whatif

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/test/statetest"
)

// The names that the rules of these tests can use.
var ruleShorthands = strings.NewReplacer(
	"OFFICE", "allow_clients: [10.0.0.0/8]",
	"LOGIN", "auth: {type: basic, file: /etc/users}",
	"ADMIN", "{hosts: [shop.example], path_prefix: /admin, allow_clients: [10.0.0.0/8]}",
	"NO_OTHERS", `{hosts: ["*"], action: reject}`,
	"SHOP_SITE", "sites: [{hosts: [shop.example], balancer: shop}]",
	"FILES", "action: files, root: /www",
	"OF_SHOP", "when: [{field: registered_balancer, equals: shop}]",
)

// clusterWith returns a state with workers, each written as "BALANCER ALIASES CONTEXT", and separated by semicolons.
func clusterWith(t *testing.T, s *fsm.State, workers string) *fsm.State {
	t.Helper()
	for i, worker := range strings.FieldsFunc(workers, func(r rune) bool { return r == ';' }) {
		s = statetest.MustApply(t, s, workerCommands(i, worker)...)
	}
	return s
}

func workerCommands(number int, worker string) []fsm.Command {
	fields, name := strings.Fields(worker), fsm.JVMRoute(fmt.Sprint("w", number))
	var contexts []fsm.Path
	for _, path := range fields[2:] {
		contexts = append(contexts, fsm.Path(path))
	}
	return []fsm.Command{
		{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Balancer: fields[0], Type: "http", Host: "10.0.0.1", Port: 8000 + number}},
		{Op: fsm.OpEnable, Route: name, Aliases: strings.Split(fields[1], ","), Contexts: contexts},
		{Op: fsm.OpStatus, Route: name, Load: 100},
	}
}

// withShared applies the keys of the section shared, in YAML's flow style.
func withShared(t *testing.T, s *fsm.State, keys string) *fsm.State {
	t.Helper()
	return withConfig(t, s, loadShared(t, "shared: {"+ruleShorthands.Replace(keys)+"}"))
}

func withConfig(t *testing.T, s *fsm.State, c *config.Config) *fsm.State {
	t.Helper()
	s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: sharedsettings.FromConfig(c.Shared, 3)})
	return s.PreviewAll(sharedsettings.BootstrapWorkerCommands(c))
}

func describeHazards(before, after *fsm.State) string {
	var lines []string
	for _, h := range hazardsBetween(before, after) {
		lines = append(lines, h.Detail+". "+h.Hint)
	}
	return strings.Join(lines, "\n")
}

const stockWorker = "mycluster localhost /"

func TestChangeThatOpensARuleIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ workers, before, after, want string }{
		"wider allowlist first": {"", "", "rules: [{allow_clients: [10.0.0.0/7]}, {path_prefix: /a, OFFICE}]", "rules[1].allow_clients never takes effect, because shared.rules[0]"},
		"route first":           {"", "", "rules: [{action: route, balancer: a}, {path_prefix: /a, action: reject}]", "rules[1].action never"},
		"general route before the rejection of a balancer": {"", "", "rules: [{action: route}, {OF_SHOP, action: reject}]", "rules[1].action never"},
		"no certificate first":                             {"", "", "rules: [{client_certificate: none}, {path_prefix: /a, client_certificate: required}]", "rules[1].client_certificate never"},
		"all users first":                                  {"", "", "rules: [{LOGIN}, {path_prefix: /a, auth: {type: basic, file: /etc/users, users: [ann]}}]", "rules[1].auth never"},
		"same condition first":                             {"", "", "rules: [{OF_SHOP, allow_clients: [all]}, {OF_SHOP, path_prefix: /a, OFFICE}]", "rules[1].allow_clients never"},
		"weaker rule inserted":                             {"", "rules: [{path_prefix: /a, OFFICE}]", "rules: [{allow_clients: [all]}, {path_prefix: /a, OFFICE}]", "rules[1].allow_clients never"},
		"open rule is disabled":                            {stockWorker, "rules: [ADMIN]", "rules: [{allow_clients: [all]}, ADMIN]", "rules[1].allow_clients never"},

		"stock worker":                  {stockWorker, "", "rules: [ADMIN]", "restricts /admin for shop.example, but the path is still reachable through any host name"},
		"no worker yet":                 {"", "", "rules: [ADMIN]", "will be reachable through any host name"},
		"second alias":                  {"mycluster shop.example,www.example /", "", "rules: [ADMIN]", "through www.example"},
		"wildcard alias":                {"mycluster shop.example,*.shop.example /", "", "rules: [ADMIN]", "through a.shop.example"},
		"second host":                   {"shop localhost /;" + stockWorker, "", "serve_without_site: true, SHOP_SITE, rules: [{hosts: [shop.example, hr.example], OFFICE}]", "for hr.example"},
		"rejection":                     {stockWorker, "", "rules: [{hosts: [shop.example], path_prefix: /manager, action: reject}, {action: route}]", "rules[0].action restricts /manager"},
		"fixed refusal":                 {stockWorker, "", "rules: [{hosts: [shop.example], path_prefix: /admin, action: respond, status: 403}]", "rules[0].action restricts /admin"},
		"route before a fixed refusal":  {"", "", "rules: [{action: route}, {path_prefix: /a, action: respond, status: 403}]", "rules[1].action never"},
		"pattern":                       {stockWorker, "", `rules: [{hosts: [shop.example], path_regex: '\.jsp$', client_certificate: required}]`, "restricts /.jsp"},
		"login in an office":            {stockWorker, "", "rules: [{OFFICE}, {hosts: [shop.example], LOGIN}]", "rules[1].auth restricts"},
		"rule passed over":              {stockWorker, "", "rules: [{action: route}, {hosts: [shop.example], action: route, compress: true, OFFICE}]", "rules[1].allow_clients restricts"},
		"route for all names to a site": {"shop localhost /", "", "SHOP_SITE, rules: [ADMIN, {action: route, balancer: shop}]", "through any host name"},
		"rejection deleted":             {stockWorker, "rules: [NO_OTHERS, ADMIN]", "rules: [ADMIN]", "through any host name"},
		"name passes the rejection":     {stockWorker, "rules: [NO_OTHERS, ADMIN]", "rules: [NO_OTHERS, ADMIN, {hosts: [b.example], compress: true}]", "through b.example"},
		"aliases ignored":               {"mycluster shop.example /", "rules: [ADMIN]", "use_alias: false, rules: [ADMIN]", "through any host name"},
		"site deleted":                  {stockWorker + ";shop localhost /", "SHOP_SITE, rules: [ADMIN]", "rules: [ADMIN]", "through any host name"},

		"condition on the host":     {stockWorker, "", "rules: [{when: [{field: host, regex: '^hr\\.'}], OFFICE}]", "through any host name"},
		"condition on the balancer": {"shop localhost /app", "", "rules: [{hosts: [shop.example], OF_SHOP, OFFICE}]", "restricts /app"},
		"conditions on the request": {stockWorker, "", "rules: [{hosts: [shop.example], LOGIN, when: [{header: X-A}, {cookie: b, equals: c}, {query: d, regex: '^e+$'}, " +
			"{field: method, equals: PUT}, {field: path, regex: '^/f/'}, {header: X-G, not: true}]}]", "restricts /f/"},

		"stripped prefix":           {stockWorker, "", "rules: [{path_prefix: /admin, replace_prefix: /, OFFICE}]", "restricts /admin, but the path is still reachable as /"},
		"prefix before the workers": {"", "", "rules: [{path_prefix: /admin, replace_prefix: /app, OFFICE}]", "will be reachable as /app"},
		"prefix of another rule":    {stockWorker, "", "rules: [{path_prefix: /api/admin, action: reject}, {path_prefix: /api, replace_prefix: /v2}]", "reachable as /v2/admin"},
		"prefix of a host":          {"mycluster localhost /hr", "", "rules: [{hosts: [hr.example], replace_prefix: /hr, OFFICE}]", "but the path is still reachable as /hr/"},

		"file under a second path": {"", "", "rules: [{path_prefix: /secret, LOGIN}, {path_prefix: /pub, replace_prefix: /, FILES}, {FILES}]",
			"rules[0].auth restricts /www/secret, but shared.rules[1] serves it without a restriction as /pub/secret"},
		"file of another host": {"", "", "rules: [{hosts: [a.example], FILES, OFFICE}, {hosts: [b.example], FILES}]", "as / on b.example"},
		"second path is added": {"", "rules: [{path: /a.txt, action: reject}, {FILES}]", "rules: [{path: /a.txt, action: reject}, {path_prefix: /pub, replace_prefix: /, FILES}, {FILES}]",
			"rules[0].action restricts /www/a.txt"},
		"file of all hosts": {"", "", "rules: [{hosts: [a.example], path_prefix: /secret, LOGIN}, {FILES}]", "/secret"},

		"newly listed": {"", `rules: [{hosts: ["*"], OFFICE}]`, `rules: [{hosts: ["*"], OFFICE}, {hosts: [a.example], compress: true}]`,
			`rules[1] lists a.example, so shared.rules[0].allow_clients for "*" no longer restricts`},
		"newly routed": {"", `rules: [{hosts: ["*"], path_prefix: /manager, action: reject}]`,
			`rules: [{hosts: ["*"], path_prefix: /manager, action: reject}, {hosts: ["*.example"], ports: [8443], action: route}]`, "rules[1] lists a.example"},
	} {
		t.Run(name, func(t *testing.T) {
			before := withShared(t, clusterWith(t, statetest.Newest(t), c.workers), c.before)
			after := withShared(t, before, c.after)
			got := describeHazards(before, after)
			if !strings.Contains(got, c.want) || strings.Contains(got, "\n") {
				t.Fatalf("got %q, want one hazard with %q", got, c.want)
			}
			if warnings := accessWarnings(between(before, after)); warnings != nil {
				t.Errorf("reported again as %q", warnings)
			}
			if again := describeHazards(after, withShared(t, after, "voters: 5, "+c.after)); again != "" {
				t.Errorf("an unrelated change is refused: %s", again)
			}
			if _, exemption, found := strings.Cut(got, "append the rule "); found {
				exempted := withShared(t, before, strings.TrimSuffix(c.after, "]")+", "+exemption+"]")
				if left := describeHazards(before, exempted) + strings.Join(accessWarnings(between(before, exempted)), ""); left != "" {
					t.Errorf("with %s: %s", exemption, left)
				}
			}
		})
	}
}

func TestRulesThatProtectAreAccepted(t *testing.T) {
	const staging = "{hosts: [staging.example], action: route, balancer: staging, OFFICE}"
	for name, c := range map[string]struct{ workers, shared string }{
		"exception first":             {stockWorker, "rules: [{path_prefix: /a/health, allow_clients: [all]}, {path_prefix: /a, OFFICE}]"},
		"same allowlist twice":        {stockWorker, "rules: [{OFFICE}, {path_prefix: /a, OFFICE}]"},
		"narrower allowlist first":    {stockWorker, "rules: [{allow_clients: [10.1.0.0/16, 10.2.0.1]}, {path_prefix: /a, OFFICE}]"},
		"client is denied anyway":     {stockWorker, "rules: [{OFFICE}, {clients: [192.0.2.7], allow_clients: [none]}]"},
		"another realm":               {stockWorker, "rules: [{LOGIN}, {path_prefix: /a, auth: {type: basic, file: /etc/users, realm: A}}]"},
		"redirected anyway":           {stockWorker, "rules: [{action: redirect, to: 'https://b.example/', allow_clients: [all]}, {path_prefix: /a, OFFICE}]"},
		"rejection of a balancer":     {"shop localhost /", "rules: [{action: route, balancer: shop}, {OF_SHOP, path_prefix: /a, action: reject}]"},
		"retired names":               {stockWorker, "rules: [{hosts: [a.example], action: reject}, {hosts: [b.example], action: redirect, to: 'https://c.example/'}]"},
		"declared site":               {"shop localhost /;" + stockWorker, "SHOP_SITE, rules: [ADMIN]"},
		"wildcard for a site":         {"shop localhost /;" + stockWorker, `SHOP_SITE, rules: [{hosts: ["*.example"], OFFICE}]`},
		"site at a path":              {"shop localhost /app", "sites: [{hosts: [shop.example], path: /app, balancer: shop}], rules: [{hosts: [shop.example], OFFICE}]"},
		"no other names":              {stockWorker, "rules: [NO_OTHERS, ADMIN]"},
		"other names are denied":      {stockWorker, "rules: [{hosts: [shop.example], LOGIN}, {hosts: ['*'], allow_clients: [none]}]"},
		"aliases are required":        {"mycluster shop.example /", "use_alias: true, rules: [ADMIN]"},
		"static worker with hosts":    {"", "workers: [{name: a, url: 'http://10.0.0.1:80', hosts: [shop.example]}], rules: [ADMIN]"},
		"staging":                     {stockWorker + ";staging localhost /", "rules: [" + staging + "]"},
		"staging with a rejection":    {stockWorker + ";staging localhost /", "rules: [{hosts: [staging.example], path_prefix: /manager, action: reject}, " + staging + "]"},
		"staging and a login service": {"staging localhost /;sso localhost /auth", "rules: [{path_prefix: /auth, action: route, balancer: sso}, " + staging + "]"},
		"files":                       {stockWorker, "rules: [{hosts: [docs.example], action: files, root: /srv/www, OFFICE}]"},
		"prefix of a balancer":        {stockWorker + ";admin localhost /", "rules: [{path_prefix: /admin, action: route, balancer: admin, replace_prefix: /, OFFICE}]"},
		"both paths are restricted":   {stockWorker, "rules: [{path_prefix: /admin, replace_prefix: /app, OFFICE}, {path_prefix: /app, OFFICE}]"},
		"front controller":            {stockWorker, "rules: [{path_prefix: /admin, OFFICE}, {path_regex: '^/(.*)', rewrite_path: /index.jsp}]"},
		"exception to a rule for *":   {stockWorker, `rules: [{hosts: ["*"], OFFICE}, {hosts: [a.example], compress: true}]`},
	} {
		for _, workers := range []string{c.workers, ""} {
			before := clusterWith(t, statetest.Newest(t), workers)
			after := withShared(t, before, "serve_without_site: true, "+c.shared)
			if got := describeHazards(before, after); got != "" {
				t.Errorf("%s, with the workers %q: %s", name, workers, got)
			}
			if open, _ := OpenRules(proxy.TableOf(after)); len(open) > 0 {
				t.Errorf("%s, with the workers %q: open rules %v", name, workers, open)
			}
		}
	}
}

func TestChangeThatOpensNothingIsAccepted(t *testing.T) {
	const others = `{hosts: ["*"], OFFICE}`
	for name, c := range map[string]struct {
		before, after string
		warnings      int
	}{
		"rule inserted":         {"ADMIN", "{compress: true}, ADMIN", 1},
		"allowlist narrowed":    {"ADMIN", "{hosts: [shop.example], path_prefix: /admin, allow_clients: [10.1.0.0/16]}", 1},
		"host added":            {"ADMIN", "{hosts: [www.example, shop.example], path_prefix: /admin, OFFICE}", 1},
		"blocklist extended":    {"{hosts: [a.example], clients: [192.0.2.1], action: reject}", "{hosts: [a.example], clients: [192.0.2.9, 192.0.2.1], action: reject}", 1},
		"still overridden":      {"{allow_clients: [all]}, {path_prefix: /a, OFFICE}", "{allow_clients: [all]}, {path_prefix: /a, allow_clients: [none]}", 1},
		"partly corrected":      {"{allow_clients: [all]}, ADMIN", "ADMIN, {allow_clients: [all]}", 1},
		"other name is routed":  {"", "ADMIN, {hosts: [b.example], action: route}, NO_OTHERS", 1},
		"site published":        {"NO_OTHERS", "NO_OTHERS, {hosts: [a.example], compress: true}", 0},
		"name was listed":       {others + ", {hosts: [a.example], compress: true}", others + ", {hosts: [a.example], compress: false}", 0},
		"name is redirected":    {others, others + ", {hosts: [a.example], action: redirect, to: 'https://b.example/'}", 0},
		"name is added to *":    {others, `{hosts: ["*", a.example], OFFICE}, {hosts: [a.example], compress: true}`, 0},
		"rule for * is deleted": {others, "{hosts: [a.example], compress: true}", 0},
	} {
		before := withShared(t, clusterWith(t, statetest.Newest(t), stockWorker), "rules: ["+c.before+"]")
		after := withShared(t, before, "rules: ["+c.after+"]")
		if got := describeHazards(before, after); got != "" {
			t.Errorf("%s: %s", name, got)
		}
		if got := accessWarnings(between(before, after)); len(got) != c.warnings {
			t.Errorf("%s: got the warnings %q, want %d", name, got, c.warnings)
		}
	}
}

func TestRuleOfARetiredNameCausesOnlyAWarning(t *testing.T) {
	for shared, isRefused := range map[string]bool{
		"SHOP_SITE, rules: [ADMIN]": false,
		"rules: [{hosts: [shop.example], action: redirect, to: 'https://b.example/'}, ADMIN]":    false,
		"SHOP_SITE, rules: [{hosts: [shop.example], path_prefix: /admin, allow_clients: [all]}]": true,
		"rules: [NO_OTHERS, ADMIN]": true,
	} {
		for _, workers := range []string{"", stockWorker} {
			before := withShared(t, clusterWith(t, statetest.Newest(t), workers), shared)
			if opened, tolerated := compareAccess(before, withShared(t, before, "rules: [ADMIN]")); (len(opened) == 1) != isRefused || len(opened)+len(tolerated) != 1 {
				t.Errorf("%s: got the refusals %v, and the warnings %v", shared, opened, tolerated)
			}
		}
	}
}

func TestOpenRuleExcusesNoOther(t *testing.T) {
	before := withShared(t, clusterWith(t, statetest.Newest(t), stockWorker), "rules: [{hosts: [a.example], methods: [PUT], OFFICE}]")
	for _, added := range []string{"{hosts: [a.example], methods: [POST], OFFICE}", "{hosts: [b.example], OFFICE}", "{hosts: [a.example], LOGIN}"} {
		after := withShared(t, before, "rules: [{hosts: [a.example], methods: [PUT], OFFICE}, "+added+"]")
		if hazards := hazardsBetween(before, after); len(hazards) != 1 || hazards[0].Field != "shared.rules[1]" {
			t.Errorf("%s: got %v", added, hazards)
		}
	}
}

func TestNewHostOfASiteIsReportedOnce(t *testing.T) {
	before := withShared(t, clusterWith(t, statetest.Newest(t), "shop localhost /"), "SHOP_SITE, rules: [ADMIN]")
	after := withShared(t, before, "sites: [{hosts: [shop.example, www.example], balancer: shop}], rules: [ADMIN]")
	if hazards, warnings := hazardsBetween(before, after), accessWarnings(between(before, after)); len(hazards) != 1 || warnings != nil {
		t.Errorf("got the hazards %v, and the warnings %q", hazards, warnings)
	}
}

func TestOpenRuleIsFoundAmongManyThatProtect(t *testing.T) {
	const count = 300
	var rules []string
	s := statetest.Newest(t)
	for i := range count {
		s = statetest.MustApply(t, s, workerCommands(i, fmt.Sprintf("mycluster h%d.example /a%[1]d /b%[1]d", i))...)
		rules = append(rules, fmt.Sprintf("{hosts: [h%d.example], OFFICE}", i))
	}
	s = statetest.MustApply(t, s, workerCommands(count, "mycluster last.example,open.example /z")...)
	rules = append(rules, "{hosts: [last.example], OFFICE}")
	open, _ := OpenRules(proxy.TableOf(withShared(t, s, "rules: ["+strings.Join(rules, ", ")+"]")))
	if len(open) != 1 || open[0].Rule != count || open[0].Host != "open.example" {
		t.Errorf("got %v", open)
	}
}

// The examples of the manual and the results of `quorate migrate` must apply without --force.
func TestPublishedSettingsAreAccepted(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	converted, _ := filepath.Glob(filepath.Join(root, "config/migrate/internal/*/testdata/*/quorate.yaml"))
	pages, _ := filepath.Glob(filepath.Join(root, "docs/*.md"))
	yamlBlock := regexp.MustCompile("(?s)```yaml\n(.*?)```")
	sharedSection := regexp.MustCompile(`(?m)^shared:.*\n(([ #].*)?\n)*`)
	pageFiles := regexp.MustCompile(`error_page_files: \{`) // these files do not exist here
	checked := 0
	for _, name := range slices.Concat(converted, pages) {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		blocks := [][]string{{"", string(content)}}
		if filepath.Ext(name) == ".md" {
			blocks = yamlBlock.FindAllStringSubmatch(string(content), -1)
		}
		var sites []config.Site // an example builds on the sites of the previous one
		for _, block := range blocks {
			section := pageFiles.ReplaceAllString(sharedSection.FindString(block[1]), "error_pages: {")
			if !strings.Contains(section, "rules:") && !strings.Contains(section, "sites:") {
				continue
			}
			c, err := config.LoadShared(name, []byte(section))
			if err != nil {
				t.Fatal(err)
			}
			if len(c.Shared.Sites) == 0 {
				c.Shared.Sites = sites
			}
			sites = c.Shared.Sites
			checked++
			for _, workers := range []string{"", stockWorker, "mycluster localhost /shop /manager"} {
				before := clusterWith(t, statetest.Newest(t), workers)
				opened, _ := compareAccess(before, withConfig(t, before, c))
				if isCounterexample := strings.HasPrefix(block[1], "# Refused"); (len(opened) > 0) != isCounterexample {
					t.Errorf("%s, with the workers %q: got %v for\n%s", name, workers, opened, section)
				}
			}
		}
	}
	if checked < 40 {
		t.Errorf("only %d files and examples have rules or sites", checked)
	}
}

func TestFileIsCheckedWithItsStaticWorkers(t *testing.T) {
	var got []int
	for _, hosts := range []string{"[shop.example]", "[shop.example, www.example]"} {
		text := "shared: {workers: [{name: a, url: 'http://10.0.0.1:80', hosts: " + hosts + "}], rules: [ADMIN]}"
		got = append(got, len(OpenRulesOfFile(loadShared(t, ruleShorthands.Replace(text)))))
	}
	if !slices.Equal(got, []int{0, 1}) {
		t.Errorf("got %v open rules", got)
	}
}

func TestChangeThatLeavesOutWorkersIsRefused(t *testing.T) {
	const (
		setting   = "serve_without_site: true, "
		withStock = "shop localhost /;" + stockWorker
		withAlias = "shop localhost /;mycluster docs.example /"
		withBeta  = "shop localhost /;beta localhost /"
		betaRule  = ", rules: [{hosts: [beta.example], action: route, balancer: beta}]"
	)
	for name, c := range map[string]struct {
		workers, before, after string
		isRefused              bool
	}{
		"first site":          {withStock, "", "SHOP_SITE", true},
		"setting deleted":     {withStock, setting + "SHOP_SITE", "SHOP_SITE", true},
		"aliases ignored":     {withAlias, "SHOP_SITE", "use_alias: false, SHOP_SITE", true},
		"rule deleted":        {withBeta, "SHOP_SITE" + betaRule, "SHOP_SITE", true},
		"rule for some paths": {withStock, "", "SHOP_SITE, rules: [{path_prefix: /docs, action: route, balancer: mycluster}]", true},
		"mistyped balancer":   {"shop localhost /", "SHOP_SITE", "sites: [{hosts: [shop.example], balancer: sohp}]", false},
		"first site, setting": {withStock, "", setting + "SHOP_SITE", false},
		"first site, alias":   {withAlias, "", "SHOP_SITE", false},
		"first site, rule":    {withBeta, "", "SHOP_SITE" + betaRule, false},
		"already left out":    {withStock, "SHOP_SITE", "SHOP_SITE, rules: [{compress: true}]", false},
	} {
		before := withShared(t, clusterWith(t, statetest.Newest(t), c.workers), c.before)
		got := describeHazards(before, withShared(t, before, c.after))
		namesWayOut := strings.Contains(got, "on w1 would no longer be served") && strings.Contains(got, "shared.serve_without_site: true")
		if namesWayOut != c.isRefused || (got != "") != c.isRefused {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func loadShared(t *testing.T, text string) *config.Config {
	t.Helper()
	conf, err := config.LoadShared("q.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return conf
}
