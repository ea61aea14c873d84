package wildfly_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestOnlyOneServerIsAccepted(t *testing.T) {
	files := migratetest.FakeFiles{"a.xml": standalone, "b.xml": standalone, "domain.xml": domainXML, "host.xml": hostXML}
	for names, want := range map[string]string{
		"a.xml b.xml":                  "b.xml: only one server can be converted at a time",
		"domain.xml host.xml host.xml": "host.xml: only one server can be converted at a time",
		"a.xml domain.xml":             "a.xml: a standalone server and a domain cannot be converted together",
	} {
		if _, err := migrate.Convert(files, strings.Fields(names), migrate.Options{}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", names, err, want)
		}
	}
}

func TestBalancerProfileOfADomainIsSelected(t *testing.T) {
	const undertow = `<subsystem xmlns="urn:jboss:domain:undertow:14.0">`
	const spare = `<profile name="spare">` + undertow + `<filters><mod-cluster name="lb" management-socket-binding="http"/></filters></subsystem></profile>`
	const fixed = `<profile name="spare">` + undertow + `<handlers><reverse-proxy name="p"/></handlers></subsystem></profile>`
	const group = `<server-group name="spare" profile="spare"/></server-groups>`
	for name, c := range map[string]struct {
		replacements   []string
		workers, entry string
	}{
		"an unused balancer": {[]string{"<profiles>", "<profiles>" + spare}, ":8100", "profile name - : not the load balancer's profile"},
		"a second balancer":  {[]string{"</profiles>", spare + "</profiles>", "</server-groups>", group}, ":8100", "remove the profile balancer"},
		"fixed backends":     {[]string{"<profiles>", "<profiles>" + fixed, "</server-groups>", group}, ":8100", "remove the profile balancer"},
		"only workers in use and fixed backends": {[]string{"<profiles>", "<profiles>" + fixed, `<server-group name="balancers" profile="balancer"`, `<server-group name="spare" profile="spare"`},
			"", "a load balancer with fixed backends is not converted"},
	} {
		t.Run(name, func(t *testing.T) {
			files := migratetest.FakeFiles{"domain.xml": strings.NewReplacer(c.replacements...).Replace(domainXML)}
			r := files.Convert(t, migrate.Options{}, "domain.xml")
			if _, workers := migratetest.ListenerAddresses(t, r); workers != c.workers {
				t.Errorf("MCMP listens on %q, want %q", workers, c.workers)
			}
			migratetest.WantEntry(t, r, c.entry)
		})
	}
}

func TestScriptModifiesADomain(t *testing.T) {
	for command, want := range map[string]string{
		"/server-group=balancers:write-attribute(name=socket-binding-port-offset, value=20)": "10.0.0.9:9200",
		"/server-group=balancers:write-attribute(name=socket-binding-group, value=standard)": "10.0.0.9:8190",
		"/host=one/interface=public:write-attribute(name=inet-address, value=10.0.0.8)":      "10.0.0.8:9190",
		"/subsystem=undertow/server=s/http-listener=default:remove":                          "10.0.0.9:8200",
		"/profile=default/subsystem=undertow/server=s/http-listener=default:remove":          "10.0.0.9:9190",
	} {
		files := migratetest.FakeFiles{"domain.xml": domainXML, "host.xml": hostXML, "s.cli": "batch\n" + command + "\n"}
		r := files.Convert(t, migrate.Options{}, "domain.xml", "host.xml", "s.cli")
		if clients, _ := migratetest.ListenerAddresses(t, r); clients != want {
			t.Errorf("%s: got %q, want %q", command, clients, want)
		}
	}
}

func TestScriptOperationsAreReported(t *testing.T) {
	const elytron = `<profile><subsystem xmlns="urn:wildfly:elytron:18.0"><tls><key-stores><key-store name="ks"/></key-stores></tls></subsystem>`
	for command, want := range map[string]string{
		"/profile=a:clone(to-profile=b)":                ":clone ! : this operation is not supported",
		":composite(steps=[])":                          ":composite ! : this operation is not supported",
		"/subsystem=undertow:list-add(name=a)":          ":list-add ! : this operation is not supported",
		"/subsystem=elytron/key-store=ks:remove":        ":remove ! : this operation is not supported",
		"/subsystem=elytron/key-store=other:remove":     ":remove - : unrelated to load balancing",
		"/subsystem=elytron/key-store=ks:read-resource": ":read-resource - : does not change the configuration",
		":shutdown":                 ":shutdown - : does not change the configuration",
		"subsystem=undertow:reload": ":reload - : does not change the configuration",
		"echo done":                 "echo - : a jboss-cli command that does not change the configuration",
		"/subsystem=undertow/server=default-server/host=default-host/setting=access-log:add": "access-log ~ access_log.enabled",
	} {
		files := migratetest.FakeFiles{"s.xml": strings.Replace(standalone, "<profile>", elytron, 1), "s.cli": "/subsystem=io:add\n" + command + "\n"}
		migratetest.WantEntry(t, files.Convert(t, migrate.Options{}, "s.xml", "s.cli"), want)
	}
}
