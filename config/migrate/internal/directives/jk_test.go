package directives_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/migratetest"
	"go.yaml.in/yaml/v3"
)

const workersProperties = `# two Tomcats
home=/opt
worker.list=lb,status
worker.base.type=ajp13
worker.base.reply_timeout=120000
worker.base.socket_timeout=30
worker.node1.reference=worker.base
worker.node1.host=10.0.0.5
worker.node1.secret=swordfish
worker.node2.reference=worker.base
worker.node2.host=10.0.0.6   # the new one
worker.node2.port=8010
worker.node2.lbfactor=3
worker.node2.route=second
worker.node2.secret=swordfish
worker.lb.type=lb
worker.lb.balance_workers=node1
worker.lb.balance_workers=node2
worker.status.type=status
`

func TestJKBecomesProxyDirectives(t *testing.T) {
	const balancer = `AJPSecret swordfish
Proxy balancer://lb
  BalancerMember ajp://10.0.0.5 route=node1 timeout=120
  BalancerMember ajp://10.0.0.6:8010 route=second loadfactor=3 timeout=120
  ProxySet stickysession=JSESSIONID|jsessionid
`
	for name, c := range map[string]struct{ conf, want string }{
		"mounts": {"JkWorkersFile workers.properties\nJkMount /shop|/* lb\nJkUnMount /shop/static/* lb\nJkMount /shop/static/a/* lb\nJkMount /* lb\nJkMount /jk-status status\nJkLogLevel info\n",
			"ProxyPass /shop/static/ !\nProxyPassMatch ^/jk-status$ !\nProxyPass /shop balancer://lb/shop\nProxyPass / balancer://lb/\n" + balancer},
		"a host": {"JkWorkersFile workers.properties\nJkMount /a/* lb\n<VirtualHost *:80>\nJkMount /b/* lb\n</VirtualHost>\n<VirtualHost *:81>\nJkMountCopy On\n</VirtualHost>\n",
			"VirtualHost *:80\n  ProxyPass /b/ balancer://lb/b/\nVirtualHost *:81\n  ProxyPass /a/ balancer://lb/a/\nProxyPass /a/ balancer://lb/a/\n" + balancer},
		"a map":      {"JkWorkersFile workers.properties\nJkMountFile map.properties\n", "ProxyPass /m/x/ !\nProxyPass /m balancer://lb/m\n" + balancer},
		"a location": {"JkWorkersFile workers.properties\n<Location /l.x>\nJkMount lb\n</Location>\n", "Location /l.x\nProxyPassMatch ^/l\\.x$ balancer://lb\n" + balancer},
		"in the file": {"JkWorkerProperty worker.list=one\nJkWorkerProperty worker.one.port=8011\nJkMount /* one\n",
			"ProxyPass / balancer://one/\nProxy balancer://one\n  BalancerMember ajp://localhost:8011 route=one timeout=3600\n  ProxySet stickysession=JSESSIONID|jsessionid\n"},
		"no mod_jk": {"Listen 80\n", "Listen 80\n"},
	} {
		m := migratetest.FakeFiles{"httpd.conf": c.conf, "workers.properties": workersProperties, "map.properties": "/m|/*=lb;reply_timeout=5\n!/m/x/*=lb\n-/off/*=lb\n"}
		if got := translate(t, m).tree; got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

// Every property and mount appears in the report, and the secret does not.
func TestJKReportListsEveryProperty(t *testing.T) {
	m := migratetest.FakeFiles{"httpd.conf": "Listen 80\nJkMount /*.jsp lb\nJkMount /shop/* lb\nJkEnvVar X\n", "workers.properties": workersProperties}
	r := m.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
	report := r.Report(true)
	for _, l := range source.Lines([]byte(workersProperties)) {
		if name, _, _ := strings.Cut(l.Text, "="); !migratetest.ReportMentions(r, result.Location(migrate.Item{File: "workers.properties", Line: l.Number})+" ", name) {
			t.Errorf("%s is not told", l.Text)
		}
	}
	if strings.Contains(report, "swordfish") || strings.Contains(string(r.Document), "swordfish") || len(r.Secrets) != 1 {
		t.Errorf("%q\n%s%s", r.Secrets, report, r.Document)
	}
	if !migratetest.ReportMentions(r, "JkMount /*.jsp lb", "~") || !migratetest.ReportMentions(r, "JkEnvVar", "!") {
		t.Errorf("%s", report)
	}
}

// A workers.properties file on its own is rejected. Together with uriworkermap.properties, as in an
// IIS setup, it is converted.
func TestJKWithoutHTTPD(t *testing.T) {
	m := migratetest.FakeFiles{"workers.properties": workersProperties, "uriworkermap.properties": "/shop|/*=lb\n"}
	if _, err := migrate.Convert(m, []string{"workers.properties"}, migrate.Options{}); err == nil || !strings.Contains(err.Error(), "also pass httpd.conf") {
		t.Errorf("alone: %v", err)
	}
	r := m.Convert(t, migrate.Options{}, "workers.properties", "uriworkermap.properties")
	if doc := string(r.Document); !strings.Contains(doc, ":80") || !strings.Contains(doc, "/shop") {
		t.Errorf("IIS:\n%s", doc)
	}
}

func FuzzJK(f *testing.F) {
	f.Add(workersProperties, "/shop|/*=lb\n!/x=*\n")
	f.Add(workersProperties, "/shop|/*\x9d\x1b[31m\ufffe=lb\n") // a rule's comment quotes this line
	f.Add("worker.a.reference=worker.b\nworker.b.reference=worker.a\nx=$(x)$(y)\nworker.a.host=$(x)\n", "/*=a")
	f.Fuzz(func(t *testing.T, workers, maps string) {
		m := migratetest.FakeFiles{"httpd.conf": "Listen 80\nJkWorkersFile w\nJkMountFile m\nJkMount /a/* lb\n", "w": workers, "m": maps}
		r, err := migrate.Convert(m, []string{"httpd.conf"}, migrate.Options{})
		if err != nil {
			return
		}
		var root yaml.Node
		if err := yaml.Unmarshal(r.Document, &root); err != nil {
			t.Fatalf("%v in\n%s", err, r.Document)
		}
	})
}

// A JkMount applies only to its own host, unless JkMountCopy is set.
func TestJKMountsAreNotInherited(t *testing.T) {
	const main = "{ports: [80], path_prefix: /main/, action: route, balancer: lb}\n{ports: [80], action: reject}\n"
	const shop = "{ports: [81], path_prefix: /shop/, action: route, balancer: lb}\n{ports: [81], action: reject}"
	for copied, want := range map[string]string{
		"":                 main + shop,
		"JkMountCopy On\n": main + "{ports: [81], path_prefix: /main/, action: route, balancer: lb}\n" + shop,
	} {
		m := migratetest.FakeFiles{"workers.properties": workersProperties,
			"httpd.conf": "Listen 80\nListen 81\nJkWorkersFile workers.properties\nJkMount /main/* lb\n<VirtualHost *:81>\n" + copied + "JkMount /shop/* lb\n</VirtualHost>\n"}
		if got := migratetest.ListItems(t, m.Convert(t, migrate.Options{}, "httpd.conf"), "shared.rules"); got != want {
			t.Errorf("%q:\n%s\nwant\n%s", copied, got, want)
		}
	}
}

// A disabled worker is mod_jk's hot standby: it keeps its sessions.
func TestJKDisabledWorkerBecomesHotStandby(t *testing.T) {
	m := migratetest.FakeFiles{"httpd.conf": "JkWorkersFile workers.properties\nJkMount /* lb\n", "workers.properties": strings.Replace(workersProperties, "worker.node2.lbfactor=3", "worker.node2.activation=disabled", 1)}
	want := "BalancerMember ajp://10.0.0.6:8010 route=second timeout=120 status=+H\n"
	if tree := translate(t, m).tree; !strings.Contains(tree, want) {
		t.Errorf("%swants %s", tree, want)
	}
}

func TestJKMountsBecomeRules(t *testing.T) {
	const all, none = "{action: route, balancer: lb}", "{action: reject}"
	for _, c := range []struct{ name, text, want, manual string }{
		{"a star within a segment", "JkMount /shop* lb", "{path_prefix: /shop*, action: route, balancer: lb}\n" + none, ""},
		{"a star in JkUnMount", "JkMount /* lb\nJkMount /admin/x/* lb\nJkUnMount /adm* lb", "{path_prefix: /adm*, action: reject}\n" + all, ""},
		{"JkUnMount within a star", "JkMount /shop* lb\nJkUnMount /shop/* lb", "{path_prefix: /shop/, action: reject}\n{path_prefix: /shop*, action: route, balancer: lb}\n" + none, ""},
		{"no-jk by path", "SetEnvIf Request_URI ^/manager/ no-jk\nJkMount /* lb", "{path_prefix: /manager/, action: reject}\n" + all, ""},
		{"no-jk in a Location", "<Location /manager>\nSetEnv no-jk 1\n</Location>\nJkMount /* lb", "{path_prefix: /manager, action: reject, status: 403}\n" + all, "SetEnv"},
		{"redirects take precedence", "JkMount /* lb\nRedirectMatch 403 ^/manager\nRedirectMatch ^/$ /shop/",
			"{path_prefix: /manager*, action: reject, status: 403}\n{path: /, action: redirect, to: /shop/, keep_path: true}\n" + all, ""},
		{"a refusal by a pattern", "JkMount /* lb\nRedirectMatch 404 ^/a/.*/b", "{path_prefix: /a/, path_regex: ^/a/.*/b, action: reject}\n" + all, ""},
		{"wildcards", "JkMount /*.jsp lb\nJkMount /a/* lb\nJkUnMount /*.css lb",
			`{path_regex: ^/.*\.css$, action: reject}` + "\n{path_prefix: /a/, action: route, balancer: lb}\n" + `{path_regex: ^/.*\.jsp$, action: route, balancer: lb}` + "\n" + none, ""},
		{"attributes", "JkMount /* lb\nJkEnvVar ZONE eu\nJkEnvVar REMOTE_ADDR\nJkEnvVar SSL_CLIENT_S_DN", "{action: route, balancer: lb}\n{ajp_attributes: {ZONE: eu, REMOTE_ADDR: $client_ip}}", "JkEnvVar"},
		{"mod_proxy leaves an exclusion to mod_jk", "ProxyPass /a !\nJkMount /* lb", "{path_prefix: /a, action: route, balancer: lb}\n" + all, ""},
		{"the handler of mod_jk", "JkMount /* lb\n<Location /a>\nSetHandler jakarta-servlet\n</Location>", "{path_prefix: /a, action: reject}\n" + all, "SetHandler"},
		{"an undefined worker", "JkMount /* other", "{action: route, balancer: other}", "JkMount"},
		{"an unknown worker type", "JkWorkerProperty worker.other.type=jni\nJkMount /* other", "{action: route, balancer: other}", "worker.other.type"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := migratetest.FakeFiles{"httpd.conf": "Listen 80\n" + c.text + "\n", "workers.properties": workersProperties}.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
			if got := migratetest.ListItems(t, r, "shared.rules"); got != c.want || migratetest.ManualSteps(r) != c.manual {
				t.Errorf("rules:\n%s\nwant\n%s\nmanual steps %q, want %q\n%s", got, c.want, migratetest.ManualSteps(r), c.manual, r.Report(false))
			}
			if strings.Contains(c.want, "/shop*") && !strings.Contains(migratetest.ListItems(t, r, "shared.workers"), "contexts: [/]") {
				t.Errorf("no context covers /shopping:\n%s", r.Document)
			}
		})
	}
}

func TestOnlyJkMountCopyAllAppliesToOtherHosts(t *testing.T) {
	for value, copied := range map[string]bool{"On": false, "All": true} {
		m := migratetest.FakeFiles{"workers.properties": workersProperties,
			"httpd.conf": "Listen 80\nJkWorkersFile workers.properties\nJkMountCopy " + value + "\nJkMount /main/* lb\n<VirtualHost *:80>\nJkMount /shop/* lb\n</VirtualHost>\n"}
		if got := migratetest.ListItems(t, m.Convert(t, migrate.Options{}, "httpd.conf"), "shared.rules"); strings.Contains(got, "/main/") != copied {
			t.Errorf("%s:\n%s", value, got)
		}
	}
}

func TestJKBusyLimit(t *testing.T) {
	for properties, converted := range map[string]bool{
		"worker.base.busy_limit=40\n":                              true,
		"worker.node1.busy_limit=40\n":                             false,
		"worker.node1.busy_limit=40\nworker.node2.busy_limit=50\n": false,
	} {
		m := migratetest.FakeFiles{"httpd.conf": "Listen 80\nJkMount /* lb\n", "workers.properties": workersProperties + properties}
		r := m.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
		if strings.Contains(string(r.Document), "max_connections: 40") != converted || migratetest.ReportMentions(r, "busy_limit", "!") == converted {
			t.Errorf("%s:\n%s%s", properties, r.Report(true), r.Document)
		}
	}
}

func TestDistanceCausesAWarningThatSuggestsZones(t *testing.T) {
	for distance, want := range map[string]int{"0": 0, "1": 1} {
		m := migratetest.FakeFiles{"httpd.conf": "Listen 80\nJkMount /* lb\n", "workers.properties": workersProperties + "worker.node2.distance=" + distance + "\n"}
		r := m.Convert(t, migrate.Options{}, "httpd.conf", "workers.properties")
		if strings.Count(strings.Join(r.Warnings, "\n"), "shared.zones") != want || strings.Count(string(r.Document), "load: 0") != want {
			t.Errorf("distance=%s:\n%s%s", distance, r.Report(false), r.Document)
		}
	}
}
