package directives_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/directives"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/migratetest"
)

// A translation is the result of replacing the directives of mod_jk.
type translation struct {
	tree   string // one directive per line
	report *migrate.Result
}

// translate reads httpd.conf, and replaces the directives of mod_jk.
func translate(t *testing.T, m migratetest.FakeFiles) translation {
	t.Helper()
	b, files := result.New(""), source.NewTree(m, "")
	text, err := files.Open("httpd.conf")
	if err != nil {
		t.Fatal(err)
	}
	vars, err := source.ReadVariables(files, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	server, vars, err := directives.Read(b, files, []source.File{{Name: "httpd.conf", Text: text}}, vars, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := directives.AddJK(b, files, server, nil, nil, vars); err != nil {
		t.Fatal(err)
	}
	report, err := b.Result()
	if err != nil {
		t.Fatal(err)
	}
	return translation{formatTree(server.Body, ""), report}
}

func formatTree(body []*source.Directive, indent string) (text string) {
	for _, d := range body {
		text += indent + strings.TrimSpace(d.Name+" "+strings.Join(d.Args, " "))
		if d.Within != "" {
			text += " within " + d.Within
		}
		text += "\n" + formatTree(d.Body, indent+"  ")
	}
	return text
}

var mountEntry = regexp.MustCompile(`(?m)^Jk(Un)?Mount `)

func TestMountsAreOrderedAsInModJK(t *testing.T) {
	const workers = "worker.a.port=8001\nworker.b.port=8002\nworker.s.type=status\n"
	const tie = "mod_jk's choice is undefined"
	for _, c := range []struct {
		mounts, want string // with ; between the directives
		note         string // a part of the report, or "" if no mount has an entry
	}{
		{"JkMount * a", "ProxyPass / balancer://a/", ""},
		{"JkMount /x a", "ProxyPassMatch ^/x$ balancer://a", ""},
		{"JkMount /x* a", "ProxyPassMatch ^/x balancer://a", ""},
		{"JkMount /x?/* a", "ProxyPassMatch ^/x./.*$ balancer://a", ""},
		{"JkMount x/* a", "", "the pattern must start with / or *"},
		{"JkMount /x a;JkMount /x/* a", "ProxyPass /x balancer://a/x", "JkMount ~ shared.rules"},
		{"JkMount /x a;JkMount /x/* b", "ProxyPass /x/ balancer://b/x/;ProxyPassMatch ^/x$ balancer://a", ""},
		{"JkMount /x* a;JkMount /x/* a", "ProxyPass /x/ balancer://a/x/;ProxyPassMatch ^/x balancer://a", ""},
		{"JkMount /x/* a;JkMount /x/* a", "ProxyPass /x/ balancer://a/x/", "JkMount ~ shared.rules"},
		{"JkMount /x/* a;JkMount /x/* b", "ProxyPass /x/ balancer://b/x/;ProxyPass /x/ balancer://a/x/", ""},
		{"JkMount /x/y/* a;JkMount /longer/* b;JkMount /x/* b", "ProxyPass /x/y/ balancer://a/x/y/;ProxyPass /longer/ balancer://b/longer/;ProxyPass /x/ balancer://b/x/", ""},
		{"JkMount /x a;JkMount /x* b", "ProxyPassMatch ^/x balancer://b", "a longer pattern takes precedence for /x"},
		{"JkMount /x a;JkMount /x?* b", "ProxyPassMatch ^/x$ balancer://a;ProxyPassMatch ^/x..*$ balancer://b", ""},
		{"JkMount /x* a;JkMount /*y b", "ProxyPassMatch ^/.*y$ balancer://b;ProxyPassMatch ^/x balancer://a", tie},
		{"JkMount /x* a;JkMount /*y a", "ProxyPassMatch ^/.*y$ balancer://a;ProxyPassMatch ^/x balancer://a", ""},
		{"JkMount /*x a;JkMount /*y b", "ProxyPassMatch ^/.*x$ balancer://a;ProxyPassMatch ^/.*y$ balancer://b", ""},
		{"JkMount /x* a;JkMount /y* b", "ProxyPassMatch ^/x balancer://a;ProxyPassMatch ^/y balancer://b", ""},
		{"JkMount /x* a;JkUnMount /*y *", "ProxyPassMatch ^/.*y$ !;ProxyPassMatch ^/x balancer://a", ""},
		{"JkMount /x/* a;JkUnMount /x/* b", "ProxyPass /x/ balancer://a/x/", "no mount of this worker matches /x/*"},
		{"JkMount /x a;JkUnMount /x a", "ProxyPassMatch ^/x$ !", "a JkUnMount excludes this path"},
		{"JkMount /xy/* a;JkUnMount /x* a", "ProxyPassMatch ^/x !", "a JkUnMount excludes this path"},
		{"JkMount /x/* a;JkUnMount /x a", "ProxyPassMatch ^/x$ !;ProxyPass /x/ balancer://a/x/", ""},
		{"JkMount /x/* a;JkMount /y/* b;JkUnMount /x/z a", "ProxyPassMatch ^/x/z$ !;ProxyPass /x/ balancer://a/x/;ProxyPass /y/ balancer://b/y/", ""},
		{"JkMount /x/* a;JkMount /y/* b;JkMount /z/*j a;JkUnMount /*c a",
			"ProxyPassMatch ^/z/.*j$ balancer://a;ProxyPassMatch ^/.*c$ ! within ^/x/;ProxyPass /x/ balancer://a/x/;ProxyPass /y/ balancer://b/y/", ""},
		{"JkMount /x* a;JkMount /*y b;JkUnMount /xzy a", "ProxyPassMatch ^/xzy$ !;ProxyPassMatch ^/.*y$ balancer://b;ProxyPassMatch ^/x balancer://a", tie},
		{"JkMount /x s", "ProxyPassMatch ^/x$ !", "instead of the mod_jk status page"},
		{"JkMount /x jk-status", "ProxyPassMatch ^/x$ !", "warning: " + result.StatusPagesRemoved},
		{"JkWorkerProperty worker.jk-status.port=1;JkMount /x jk-status", "ProxyPassMatch ^/x$ balancer://jk-status", ""},
		{"JkOptions +ForwardURICompatUnparsed;JkMount /* a;JkUnMount /x/* a", "ProxyPass /x/ !;ProxyPass / balancer://a/ nocanon", "quorate merges //"},
		{"JkOptions +ForwardURICompatUnparsed +ForwardURIProxy;JkMount /* a", "ProxyPass / balancer://a/", "quorate merges //"},
	} {
		t.Run(c.mounts, func(t *testing.T) {
			text := "JkWorkersFile w\n" + strings.ReplaceAll(c.mounts, ";", "\n") + "\n"
			got := translate(t, migratetest.FakeFiles{"httpd.conf": text, "w": workers})
			passes, _, _ := strings.Cut(got.tree, "Proxy balancer")
			if passes = strings.ReplaceAll(strings.TrimSpace(passes), "\n", ";"); passes != c.want {
				t.Errorf("got  %s\nwant %s", passes, c.want)
			}
			migratetest.WantEntry(t, got.report, c.note)
			if entries := migratetest.Entries(got.report); c.note == "" && mountEntry.MatchString(entries) {
				t.Errorf("unexpected entry for a mount:\n%s", entries)
			}
		})
	}
}

func TestRuleExtensionsAreManual(t *testing.T) {
	got := translate(t, migratetest.FakeFiles{"httpd.conf": "JkMountFile m\n", "m": "/x/*=a;reply_timeout=5\n"})
	migratetest.WantEntry(t, got.report, "/x/* ! shared.rules: the rule extensions reply_timeout=5 are not converted")
}

func TestJKDirectivesAreReported(t *testing.T) {
	for line, want := range map[string]string{
		"JkOptions +FlushPackets -RejectUnsafeURI": "JkOptions - : paths keep their percent-encoding",
		"JkOptions +ForwardURICompat":              "warning: ForwardURICompat: mod_jk decoded the path",
		"JkOptions RejectUnsafeURI":                "JkOptions ! : " + result.RestrictionLost,
		"JkOptions +ForwardLocalAddress":           "JkOptions ! : ForwardLocalAddress is not converted",
		"JkShmFile x":                              "JkShmFile - : internal to mod_jk",
		"JkExtractSSL On":                          "JkExtractSSL - : internal to mod_jk",
		"JkExtractSSL Off":                         "JkExtractSSL ! : quorate takes the AJP attributes",
		"JkAutoAlias /srv":                         "JkAutoAlias ! : add a rule with action: files",
		"JkMountFile gone":                         "JkMountFile ! shared.workers",
		"JkWorkerProperty worker.a.type=lb":        "the load balancer a has no balance_workers",
		"JkWorkerProperty worker.a.mount=/x":       "write a JkMount for each of these paths",
		"JkWorkerProperty worker.b.mount=/x":       "write a JkMount for each of these paths",
	} {
		got := translate(t, migratetest.FakeFiles{"httpd.conf": "JkMount /* a\n" + line + "\n"})
		migratetest.WantEntry(t, got.report, want)
	}
}

func TestEachMountPropertyIsAManualStep(t *testing.T) {
	got := translate(t, migratetest.FakeFiles{
		"httpd.conf": "JkWorkersFile w\nJkMount /shop/* a\n",
		"w":          "worker.list=a\nworker.a.host=app1\nworker.a.mount=/x\nworker.a.mount=/y\n",
	})
	entries := migratetest.Entries(got.report)
	if steps := strings.Count(entries, "write a JkMount"); steps != 2 {
		t.Errorf("got %d manual steps, want one for each of the two lines:\n%s", steps, entries)
	}
}

func TestWorkerPropertiesAreTranslated(t *testing.T) {
	for property, want := range map[string]string{ // a part of the directives or of the report
		"host=[::1]:8010":          "BalancerMember ajp://[::1]:8010 route=a timeout=3600\n",
		"type=ajp14":               "BalancerMember ajp://localhost:8011 route=a",
		"reply_timeout=1500":       "timeout=1500ms\n",
		"socket_timeout=7":         "timeout=7\n",
		"stopped=on":               "status=+S\n",
		"activation=S":             "status=+S\n",
		"disabled=1":               "status=+H\n",
		"disabled=off":             "timeout=3600\n",
		"method=Busyness":          "|jsessionid lbmethod=bybusyness\n",
		"sticky_session_force=yes": "|jsessionid nofailover=On\n",
		"session_cookie=ID":        "ProxySet stickysession=ID|jsessionid\n",
		"fail_on_status=500":       "! : a response status never marks a worker as failed",
		"set_session_cookie=true":  "! shared.workers[].affinity_cookie",
		"set_session_cookie=false": "set_session_cookie - : connection pooling",
		"ping_mode=A":              "ping_mode - : connection pooling",
		"max_packet_size=65536":    "! upstream.ajp.max_packet_bytes",
		"other=1":                  "other ! : quorate migrate does not recognize this property",
	} {
		got := translate(t, migratetest.FakeFiles{"httpd.conf": "JkWorkersFile w\nJkMount /* a\n", "w": "worker.a.type=ajp13\nworker.a." + property + "\n"})
		if all := got.tree + migratetest.Entries(got.report); !strings.Contains(all, want) {
			t.Errorf("%s: want %q in\n%s", property, want, all)
		}
	}
}
