package wildfly_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/migratetest"
	"go.yaml.in/yaml/v3"
)

const standalone = `<server xmlns="urn:jboss:domain:20.0">
  <system-properties><property name="in.the.file" value="9"/></system-properties>
  <profile>
    <subsystem xmlns="urn:jboss:domain:undertow:14.0">
      <server name="default-server">
        <http-listener name="default" socket-binding="http"/>
        <http-listener name="management" socket-binding="mcmp"/>
        <host name="default-host"><filter-ref name="lb"/></host>
      </server>
      <filters>
        <mod-cluster name="lb" management-socket-binding="mcmp"/>
      </filters>
    </subsystem>
  </profile>
  <interfaces>
    <interface name="public">
      <inet-address value="${jboss.bind.address:127.0.0.1}"/>
    </interface>
  </interfaces>
  <socket-binding-group name="sockets" default-interface="public" port-offset="${jboss.socket.binding.port-offset:0}">
    <socket-binding name="http" port="${jboss.http.port:8080}"/>
    <socket-binding name="mcmp" port="${in.the.file}090"/>
  </socket-binding-group>
</server>
`

// WildFly's -b and -D options override the default values in its XML file.
func TestWildFlyPropertiesOverrideDefaults(t *testing.T) {
	m := migratetest.FakeFiles{"s.xml": standalone, "options": "jboss.bind.address=10.0.0.3\n"}
	for name, c := range map[string]struct {
		o              migrate.Options
		users, workers string
		ask            string
	}{
		"nothing is given": {migrate.Options{}, "127.0.0.1:8080", "127.0.0.1:9090", "--env jboss.bind.address=ADDRESS"},
		"an address":       {migrate.Options{Env: map[string]string{"jboss.bind.address": "10.0.0.1"}}, "10.0.0.1:8080", "10.0.0.1:9090", ""},
		"every address":    {migrate.Options{Env: map[string]string{"jboss.bind.address": "0.0.0.0", "jboss.http.port": "80"}}, ":80", ":9090", ""},
		"an offset":        {migrate.Options{Defines: []string{"jboss.socket.binding.port-offset=100", "jboss.bind.address=::"}}, ":8180", ":9190", ""},
		"a file":           {migrate.Options{EnvFiles: []string{"options"}}, "10.0.0.3:8080", "10.0.0.3:9090", ""},
	} {
		r := m.Convert(t, c.o, "s.xml")
		if users, workers := migratetest.ListenerAddresses(t, r); users != c.users || workers != c.workers {
			t.Errorf("%s: %s and %s, want %s and %s", name, users, workers, c.users, c.workers)
		}
		if r.Items == nil || r.Warnings == nil {
			t.Errorf("%s: a list is null in JSON", name)
		}
		if (c.ask == "") != (r.Count(migrate.Manual) == 0) || !strings.Contains(migratetest.UnwrappedReport(r, false), c.ask) {
			t.Errorf("%s: want %q in\n%s", name, c.ask, r.Report(false))
		}
	}
}

// Undertow forwards %2F unchanged, regardless of allow-encoded-slash.
func TestWildFlyKeepsEncodedSlashes(t *testing.T) {
	for _, with := range []string{"", ` allow-encoded-slash="false"`, ` allow-encoded-slash="true"`} {
		m := migratetest.FakeFiles{"s.xml": strings.Replace(standalone, `socket-binding="http"`, `socket-binding="http"`+with, 1)}
		if doc := string(m.Convert(t, migrate.Options{}, "s.xml").Document); !strings.Contains(doc, "encoded_slash: keep") {
			t.Errorf("%q:\n%s", with, doc)
		}
	}
}

const domainXML = `<domain xmlns="urn:jboss:domain:20.0">
  <profiles>
    <profile name="default">
      <subsystem xmlns="urn:jboss:domain:undertow:14.0"><server name="s"><http-listener name="default" socket-binding="http"/></server></subsystem>
    </profile>
    <profile name="balancer">
      <subsystem xmlns="urn:jboss:domain:undertow:14.0">
        <server name="s"><http-listener name="default" socket-binding="http"/><http-listener name="m" socket-binding="mcmp"/></server>
        <filters><mod-cluster name="lb" management-socket-binding="mcmp"/></filters>
      </subsystem>
    </profile>
  </profiles>
  <interfaces><interface name="public"/></interfaces>
  <socket-binding-groups>
    <socket-binding-group name="standard" default-interface="public"><socket-binding name="http" port="8080"/></socket-binding-group>
    <socket-binding-group name="balancers" default-interface="public">
      <socket-binding name="http" port="9080"/><socket-binding name="mcmp" port="8090"/>
    </socket-binding-group>
  </socket-binding-groups>
  <server-groups>
    <server-group name="workers" profile="default"><socket-binding-group ref="standard"/></server-group>
    <server-group name="balancers" profile="balancer"><socket-binding-group ref="balancers" port-offset="10"/></server-group>
  </server-groups>
</domain>
`

const hostXML = `<host name="one" xmlns="urn:jboss:domain:20.0">
  <interfaces><interface name="public"><inet-address value="10.0.0.9"/></interface></interfaces>
  <servers>
    <server name="w" group="workers"><socket-bindings port-offset="500"/></server>
    <server name="b" group="balancers"><socket-bindings port-offset="100"/></server>
  </servers>
</host>
`

func TestWildFlyDomainResolvesAddresses(t *testing.T) {
	m := migratetest.FakeFiles{"domain.xml": domainXML, "host.xml": hostXML, "lone.xml": strings.ReplaceAll(domainXML, `profile="balancer"`, `profile="none"`)}
	for _, c := range []struct{ files, users, workers string }{
		{"domain.xml", ":9090", ":8100"},
		{"domain.xml host.xml", "10.0.0.9:9190", "10.0.0.9:8200"},
		{"host.xml domain.xml", "10.0.0.9:9190", "10.0.0.9:8200"},
		{"lone.xml", ":9080", ":8090"},
	} {
		r := m.Convert(t, migrate.Options{}, strings.Fields(c.files)...)
		if users, workers := migratetest.ListenerAddresses(t, r); users != c.users || workers != c.workers {
			t.Errorf("%s: %s and %s, want %s and %s\n%s", c.files, users, workers, c.users, c.workers, r.Report(true))
		}
	}
	if _, err := migrate.Convert(m, []string{"host.xml"}, migrate.Options{}); err == nil || !strings.Contains(err.Error(), "also pass domain.xml") {
		t.Errorf("host.xml alone: %v", err)
	}
}

const cli = `# the balancer of the shop
embed-server --server-config=s.xml
batch
/system-property=key:add(value=swordfish)
/socket-binding-group=sockets/socket-binding=more:add(port=${p:7070}, interface=public)
/subsystem=undertow/server=default-server/http-listener=more:add(socket-binding=more, \
    max-headers=50)
/subsystem=undertow/configuration=filter/mod-cluster=lb:write-attribute(name=security-key, value="${key}")
/subsystem=undertow/configuration=filter/mod-cluster=lb/affinity=ranked:add(delimiter=":")
cd /subsystem=undertow/configuration=filter
./mod-cluster=lb:write-attribute(name=max-retries,value=3)
/interface=public:write-attribute(name=inet-address, value=10.0.0.4)
/subsystem=undertow/server=default-server/http-listener=default:remove
/subsystem=logging/logger=x:add(level=DEBUG)
run-batch
`

func TestWildFlyScriptModifiesConfiguration(t *testing.T) {
	m := migratetest.FakeFiles{"s.xml": standalone, "balancer.cli": cli}
	r := m.Convert(t, migrate.Options{}, "s.xml", "balancer.cli")
	if users, workers := migratetest.ListenerAddresses(t, r); users != "10.0.0.4:7070" || workers != "10.0.0.4:9090" {
		t.Errorf("%s and %s\n%s", users, workers, r.Report(true))
	}
	doc := string(r.Document)
	for _, want := range []string{"max: 3 # balancer.cli:11", "headers: 50 # balancer.cli:6", "mode: ranked", `delimiter: ":"`} {
		if !strings.Contains(doc, want) {
			t.Errorf("%s is missing in\n%s", want, doc)
		}
	}
	if all := doc + r.Report(true); strings.Contains(all, "swordfish") || len(r.Secrets) != 1 || string(r.Secrets[0].Text) != "swordfish\n" {
		t.Errorf("%q\n%s", r.Secrets, all)
	}
	for _, l := range source.Lines([]byte(cli)) {
		if !migratetest.ReportMentions(r, result.Location(migrate.Item{File: "balancer.cli", Line: l.Number})+" ") {
			t.Errorf("%s is not told", l.Text)
		}
	}
	alone := m.Convert(t, migrate.Options{}, "balancer.cli")
	if !strings.Contains(migratetest.UnwrappedReport(alone, false), "also pass the XML file") || strings.Contains(migratetest.UnwrappedReport(alone, true), "swordfish") {
		t.Errorf("%s", alone.Report(true))
	}
	if _, err := migrate.Convert(migratetest.FakeFiles{"x": "/subsystem=undertow:add(key=swordfish\n"}, []string{"x"}, migrate.Options{}); err == nil || err.Error() != "x:1: missing closing parenthesis" {
		t.Errorf("%v", err)
	}
}

func FuzzScript(f *testing.F) {
	f.Add(cli)
	f.Add("/interface=a:add(any-address=true)\n/subsystem=undertow/..:remove\ncd ..\n:read-resource\n")
	f.Fuzz(func(t *testing.T, text string) {
		r, err := migrate.Convert(migratetest.FakeFiles{"s.xml": standalone, "x": "/subsystem=undertow:read-resource\n" + text}, []string{"s.xml", "x"}, migrate.Options{})
		if err != nil {
			return
		}
		var root yaml.Node
		if err := yaml.Unmarshal(r.Document, &root); err != nil {
			t.Fatalf("%v in\n%s", err, r.Document)
		}
	})
}

// Hosts and paths that the mod-cluster filter did not cover are rejected.
func TestWildFlyRoutesOnlyFilteredPaths(t *testing.T) {
	const route = "<filter-ref name=\"lb\"/>"
	for name, c := range map[string]struct{ hosts, want string }{
		"one":       {`<host name="default-host" alias="a.example">` + route + `</host>`, ""},
		"a path":    {`<host name="default-host"><filter-ref name="lb" predicate="path-prefix('/shop', '/api')"/></host>`, "/shop route,/api route,reject"},
		"two":       {`<host name="default-host">` + route + `</host><host name="b" alias="b.example"/>`, "b.example b reject,route"},
		"the other": {`<host name="default-host"/><host name="b" alias="b.example, c.example">` + route + `</host>`, "b.example c.example b route,reject"},
		"a pattern": {`<host name="default-host"><filter-ref name="lb" predicate="method(GET)"/></host>`, "reject"},
	} {
		m := migratetest.FakeFiles{"s.xml": strings.Replace(standalone, `<host name="default-host"><filter-ref name="lb"/></host>`, c.hosts, 1)}
		var doc struct {
			Shared struct {
				Rules []struct {
					Hosts  []string
					Prefix string `yaml:"path_prefix"`
					Action string
				}
			}
		}
		if err := yaml.Unmarshal(m.Convert(t, migrate.Options{}, "s.xml").Document, &doc); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range doc.Shared.Rules {
			got = append(got, strings.TrimSpace(strings.TrimSpace(strings.Join(r.Hosts, " ")+" "+r.Prefix)+" "+r.Action))
		}
		if got := strings.Join(got, ","); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestWildFlyAccessFiltersBecomeRules(t *testing.T) {
	for _, c := range []struct{ name, ref, expression, want, note string }{
		{"networks", "", "path-prefix('/in') -> ip-access-control(default-allow=false, acl={'10.0.0.0/8 allow'})", "{path_prefix: /in, allow_clients: [10.0.0.0/8]}", ""},
		{"networks of the filter-ref", "path-prefix('/in')", "ip-access-control[default-allow=false, acl={'10.1.0.0/16 deny', '10.0.0.* allow', '10.1.0.1 allow'}]", "{path_prefix: /in, allow_clients: [10.0.0.0/24]}", ""},
		{"nobody", "path-prefix('/in')", "path-prefix('/in/x', '/out') -> response-code(403)", "{path_prefix: /in/x, action: reject, status: 403}", ""},
		{"an unknown list", "path-prefix('/in')", "ip-access-control(acl={'intern allow'})", "{path_prefix: /in, allow_clients: [none]}", "all clients are denied"},
		{"an unknown part", "equals(%p,80)", "ip-access-control(acl={'10.0.0.1 allow'})", "{allow_clients: [none]}", result.RestrictionClosed},
		{"alternative prefixes", "path-prefix(/a) or path-prefix(/b)", "ip-access-control(acl={'10.0.0.1 allow'})", "{path_prefix: /a, allow_clients: [10.0.0.1/32]}\n{path_prefix: /b, allow_clients: [10.0.0.1/32]}", ""},
		{"alternative prefixes in the expression", "", "path-prefix(/a) or path-prefix(/b) -> response-code(403)", "{path_prefix: /a, action: reject, status: 403}\n{path_prefix: /b, action: reject, status: 403}", ""},
		{"alternative prefixes in brackets", "path-prefix[/a] or path-prefix[/b]", "response-code(403)", "{path_prefix: /a, action: reject, status: 403}\n{path_prefix: /b, action: reject, status: 403}", ""},
		{"a redirect", "equals(%p,80)", "redirect('https://a.example%U')", "{allow_clients: [none]}", result.RestrictionClosed},
		{"an unknown part of one path", "method(GET) and path-prefix(/in)", "response-code(403)", "{path_prefix: /in, allow_clients: [none]}", result.RestrictionClosed},
		{"a response header", "", "header(header=X-A, value='a; b')", "", "forwarded without it (f)"},
	} {
		with := `<filter-ref name="lb"/><filter-ref name="f" predicate="` + c.ref + `"/></host><host name="b"><filter-ref name="lb"/></host>`
		text := strings.Replace(standalone, `<filter-ref name="lb"/></host>`, with, 1)
		text = strings.Replace(text, "<filters>", `<filters><expression-filter name="f" expression="`+c.expression+`"/>`, 1)
		r := migratetest.FakeFiles{"s.xml": text}.Convert(t, migrate.Options{Env: map[string]string{"jboss.bind.address": "10.0.0.1"}}, "s.xml")
		want := c.want
		if want != "" { // host b does not use the filter, so it gets a rule that allows all clients
			want = "{hosts: [b], allow_clients: [all], action: route}\n" + want
		}
		if got := migratetest.ListItems(t, r, "shared.rules"); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, want)
		}
		if report := migratetest.UnwrappedReport(r, false); !strings.Contains(report, c.note) || (c.note == "") != (r.Count(migrate.Manual) == 0) {
			t.Errorf("%s: want %q in\n%s", c.name, c.note, report)
		}
	}
}

// The filters of the default host do not apply to another host, and that is no reason for a warning.
func TestExemptionOfAnotherHostCausesNoWarning(t *testing.T) {
	const filters = `<filters><expression-filter name="list" expression="path-prefix('/in/a') -> ip-access-control(acl={'10.0.0.1 allow'})"/>` +
		`<expression-filter name="deny" expression="path-prefix('/in/b') -> response-code(403)"/>` +
		`<expression-filter name="wide" expression="ip-access-control(acl={'10.0.0.0/8 allow'})"/>`
	const all, some = `<filter-ref name="lb"/>`, `<filter-ref name="lb" predicate="path-prefix('/in')"/>`
	for _, first := range []string{all, some} {
		for _, second := range []string{all, some, "", `<filter-ref name="wide"/>` + all} {
			hosts := `<filter-ref name="list"/><filter-ref name="deny"/>` + first + `</host><host name="b">` + second + `</host>`
			text := strings.NewReplacer(all+`</host>`, hosts, "<filters>", filters).Replace(standalone)
			r := migratetest.FakeFiles{"s.xml": text}.Convert(t, migrate.Options{}, "s.xml")
			rules := strings.ReplaceAll(migratetest.ListItems(t, r, "shared.rules"), "\n", ", ")
			c, err := config.LoadShared("q.yaml", []byte("shared: {rules: ["+rules+"]}"))
			if err != nil {
				t.Fatal(err)
			}
			if warnings := strings.Join(c.Warnings, "\n"); !strings.Contains(rules, "/in/b") || strings.Contains(warnings, "does not apply to") {
				t.Errorf("%s:\n%s", rules, warnings)
			}
		}
	}
}

func TestWildFlyKeepsUnderscoresInHeaders(t *testing.T) {
	if doc := string(migratetest.FakeFiles{"s.xml": standalone}.Convert(t, migrate.Options{}, "s.xml").Document); !strings.Contains(doc, "underscores_in_headers: true") {
		t.Error(doc)
	}
}

func TestDisabledWildFlyListenerStaysClosed(t *testing.T) {
	text := strings.Replace(standalone, `socket-binding="http"`, `socket-binding="http" enabled="false"`, 1)
	if clients, _ := migratetest.ListenerAddresses(t, migratetest.FakeFiles{"s.xml": text}.Convert(t, migrate.Options{}, "s.xml")); clients != "" {
		t.Errorf("quorate listens on %s", clients)
	}
}

// In WildFly, an access filter for all paths also restricts MCMP.
func TestWildFlyFilterRestrictedMCMP(t *testing.T) {
	text := strings.NewReplacer(`<filter-ref name="lb"/>`, `<filter-ref name="f"/><filter-ref name="lb"/>`,
		"<filters>", `<filters><expression-filter name="f" expression="ip-access-control(acl={'10.0.0.0/8 allow'})"/>`).Replace(standalone)
	r := migratetest.FakeFiles{"s.xml": text}.Convert(t, migrate.Options{}, "s.xml")
	if !migratetest.ReportMentions(r, "mcmp.allowed_cidrs", result.RestrictionClosed) || migratetest.ListItems(t, r, "mcmp.allowed_cidrs") != "10.0.0.0/8" {
		t.Error(r.Report(true))
	}
}

func TestElytronKeyStoreIsConverted(t *testing.T) {
	const xml = `<server xmlns="urn:jboss:domain:20.0"><profile><subsystem xmlns="urn:wildfly:elytron:18.0"><tls>
<key-stores><key-store name="ks"><credential-reference clear-text="hunter2"/><implementation type="PKCS12"/><file path="shop.p12" relative-to="jboss.server.config.dir"/></key-store></key-stores>
<key-managers><key-manager name="km" key-store="ks" alias-filter="shop"/></key-managers>
<server-ssl-contexts><server-ssl-context name="ctx" key-manager="km"/></server-ssl-contexts></tls></subsystem>
<subsystem xmlns="urn:jboss:domain:undertow:14.0"><server name="s"><https-listener name="https" socket-binding="https" ssl-context="ctx"/>
<http-listener name="m" socket-binding="m"/><host name="h"><filter-ref name="lb"/></host></server><filters><mod-cluster name="lb" management-socket-binding="m"/></filters></subsystem></profile>
<interfaces><interface name="public"><inet-address value="127.0.0.1"/></interface></interfaces>
<socket-binding-group name="g" default-interface="public"><socket-binding name="https" port="8443"/><socket-binding name="m" port="8090"/></socket-binding-group></server>`
	convert := func(old, replacement string) *migrate.Result {
		return migratetest.FakeFiles{"/wf/s.xml": strings.Replace(xml, old, replacement, 1)}.Convert(t, migrate.Options{Secrets: "/etc/quorate"}, "/wf/s.xml")
	}
	r := convert("", "")
	const want = "cert_file: /wf/shop.p12, key_password_file: /etc/quorate/shop.p12.password, key_alias: shop"
	if got := migratetest.ListItems(t, r, "traffic.listeners"); !strings.Contains(got, want) || len(r.Secrets) != 1 || string(r.Secrets[0].Text) != "hunter2\n" || strings.Contains(r.Report(true), "hunter2") {
		t.Errorf("%s\nwant %s\n%s", got, want, r.Report(true))
	}
	if r := convert(`"PKCS12"`, `"JKS"`); !migratetest.ReportMentions(r, "keytool -importkeystore -srckeystore /wf/shop.p12") {
		t.Error(r.Report(true))
	}
	if r := convert(`key-manager="km"`, `key-manager="km" need-client-auth="true"`); strings.Contains(string(r.Document), "8443") {
		t.Errorf("the listener lost its client authentication:\n%s", r.Document)
	}
}

func TestWildFlyConversionMatchesGoldenFiles(t *testing.T) {
	migratetest.CheckGoldenFiles(t)
}

func TestWildFlyReportsWhatItDoesNotModel(t *testing.T) {
	const ref, filter = `<filter-ref name="lb"/>`, `<mod-cluster name="lb" management-socket-binding="mcmp"/>`
	const web, closed = `{address: 10.0.0.1:8080}`, "{allow_clients: [none]}"
	for _, c := range []struct {
		name              string
		replacements      []string
		manual, key, want string
	}{
		{"a second server", []string{`<server name=`, `<server name="in"><http-listener name="in" socket-binding="mcmp"/><host name="h">` + ref + "</host></server>\n<server name="},
			"only the server default-server", "traffic.listeners", web},
		{"a second mod-cluster filter", []string{filter, filter + `<mod-cluster name="in" management-socket-binding="http"/>`, "</host>", `</host><host name="b"><filter-ref name="in"/></host>`},
			"only one mod-cluster filter", "mcmp.listeners", "{address: 10.0.0.1:9090}"},
		{"an unused mod-cluster filter", []string{ref, ""}, "no host refers", "shared.rules", "{action: reject}"},
		{"fixed backends", []string{ref, "", filter, "", "<filters>", `<handlers><reverse-proxy name="p"/></handlers><filters>`}, "fixed backends", "shared.rules", closed},
		{"a custom filter", []string{ref, ref + `<filter-ref name="f"/>`, filter, filter + `<filter name="f" class-name="a.Gate"/>`}, "may restrict", "shared.rules", closed},
		{"an unknown element", []string{ref, ref + "<gate/>"}, "does not recognize", "shared.rules", closed},
		{"an unknown attribute", []string{`undertow:14.0"`, `undertow:14.0" gate="1"`}, "subsystem gate", "shared.rules", ""},
		{"an invalid host name", []string{"</host>", `</host><host name="a/b"><location name="/"/></host>`}, "a rule was omitted", "shared.rules", closed + "\n{action: route}"},
		{"an interface by device", []string{"<inet-address value", "<nic name"}, "127.0.0.1 was written", "traffic.listeners", "{address: 127.0.0.1:8080}"},
		{"MCMP on the HTTP port, beside HTTPS", []string{`management-socket-binding="mcmp"`, `management-socket-binding="http"`, `<http-listener name="m`, `<https-listener name="m`},
			"clients keep this port", "traffic.listeners", web},
		{"MCMP on the only HTTP listener", []string{`<http-listener name="d`, `<https-listener name="d`}, "accepts only MCMP", "traffic.listeners", ""},
		{"MCMP over TLS", []string{`<http-listener name="m`, `<https-listener name="m`}, result.RestrictionClosed, "mcmp.listeners", "{address: 127.0.0.1:9090}"},
		{"a disabled MCMP listener", []string{`name="management" socket`, `name="management" enabled="false" socket`}, result.RestrictionClosed, "mcmp.listeners", "{address: 127.0.0.1:9090}"},
		{"forwarded addresses", []string{`"http"/>`, `"http" proxy-address-forwarding="true"/>`, ref, ref + `<filter-ref name="f"/>`,
			filter, filter + `<expression-filter name="f" expression="ip-access-control(acl={'10.0.0.0/8 allow'})"/>`},
			"forwarded addresses", "shared.rules", closed + "\n{allow_clients: [10.0.0.0/8]}"},
		{"listeners that differ", []string{`"http"/>`, `"http" disallowed-methods="PUT"/><https-listener name="s" disallowed-methods="TRACE"/>`},
			"choose one value", "traffic.disallowed_methods", "PUT\nTRACE"},
	} {
		r := convertStandalone(t, c.replacements...)
		if got := migratetest.ListItems(t, r, c.key); got != c.want || !migratetest.ReportMentions(r, " ! ", c.manual) {
			t.Errorf("%s: %s is %q, want %q and the step %q\n%s", c.name, c.key, got, c.want, c.manual, r.Report(false))
		}
		migratetest.RouterOf(t, string(r.Document)) // fails if the document is invalid
	}
}

func TestWildFlyScriptSelectsProfile(t *testing.T) {
	const script = `/profile=default/subsystem=undertow/configuration=filter/mod-cluster=lb:add(management-socket-binding=m)
/profile=default/subsystem=undertow/server=s/host=default-host/filter-ref=lb:add
/profile=default/subsystem=undertow/server=s/http-listener=m:add(socket-binding=m)
/socket-binding-group=standard/socket-binding=m:add(port=7000)
/server-group=balancers:remove
/host=one/server-config=w:write-attribute(name=socket-binding-port-offset, value=1)
`
	r := migratetest.FakeFiles{"domain.xml": domainXML, "host.xml": hostXML, "s.cli": script}.Convert(t, migrate.Options{}, "domain.xml", "host.xml", "s.cli")
	if clients, workers := migratetest.ListenerAddresses(t, r); clients != "10.0.0.9:8081" || workers != "10.0.0.9:7001" || r.Count(migrate.Manual) > 0 {
		t.Errorf("%s and %s\n%s", clients, workers, r.Report(true))
	}
}

func TestWildFlyScriptReportsUnknownCommands(t *testing.T) {
	for command, isManual := range map[string]bool{"run-batch": false, "run-batch --file=more.cli": true, "security enable-ssl-http-server": true} {
		r := migratetest.FakeFiles{"s.xml": standalone, "s.cli": cli + command}.Convert(t, migrate.Options{}, "s.xml", "s.cli")
		if (r.Count(migrate.Manual) > 0) != isManual {
			t.Errorf("%s:\n%s", command, r.Report(false))
		}
	}
}
