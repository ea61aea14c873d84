package wildfly_test

import (
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

func TestUnconvertedWildFlyFilterClosesMCMPOnlyIfItCoversTheRoot(t *testing.T) {
	for prefix, want := range map[string]string{
		"/":      "127.0.0.0/8\n::1/128",
		"/admin": "0.0.0.0/0\n::/0",
	} {
		r := convertStandalone(t,
			`<filter-ref name="lb"/>`, `<filter-ref name="guard" predicate="path-prefix('`+prefix+`')"/><filter-ref name="lb" priority="2"/>`,
			"<filters>", `<filters><filter name="guard" class-name="example.Guard" module="example"/>`)
		if got := migratetest.ListItems(t, r, "mcmp.allowed_cidrs"); got != want {
			t.Errorf("with a filter on %s, workers can register from %q, want %q", prefix, got, want)
		}
	}
}

func TestMCMPAccess(t *testing.T) {
	const loopback, everywhere = "127.0.0.0/8\n::1/128", "0.0.0.0/0\n::/0"
	const office = `management-access-predicate="ip-access-control(acl={'10.1.0.0/16 allow'})" `
	const tenRef = `<filter-ref name="ten"/>`
	for name, c := range map[string]struct {
		replacements    []string
		networks, entry string
		manualSteps     int
	}{
		"no restriction":    {nil, everywhere, "warning: workers can register from any address", 0},
		"on loopback":       {[]string{"${jboss.bind.address:127.0.0.1}", "127.0.0.2"}, "", "mod-cluster management-socket-binding ~ mcmp.listeners", 0},
		"no such binding":   {[]string{`<socket-binding name="mcmp"`, `<socket-binding name="x"`}, "", "! mcmp.listeners: socket binding mcmp is not defined", 1},
		"a predicate":       {[]string{"<mod-cluster ", "<mod-cluster " + office}, "10.1.0.0/16", "management-access-predicate ~ mcmp.allowed_cidrs", 0},
		"another predicate": {[]string{"<mod-cluster ", `<mod-cluster management-access-predicate="secure" `}, loopback, "only IP address predicates", 1},
		"a wider filter":    {[]string{"<mod-cluster ", "<mod-cluster " + office, balancerRef, tenRef + balancerRef}, "10.1.0.0/16", "", 0},
		"a filter of another balancing host": {[]string{"</host>", `</host><host name="b">` + tenRef + balancerRef + "</host>"},
			"10.0.0.0/8", "this can also restrict MCMP", 1},
		"a filter of a host that does not balance": {[]string{"</host>", `</host><host name="b">` + tenRef + "</host>"}, everywhere, "", 0},
		"a filter of the default host": {[]string{balancerRef, tenRef + `</host><host name="b">` + balancerRef},
			"10.0.0.0/8", "this can also restrict MCMP", 1},
		"another server with the MCMP port": {[]string{"<server name=", `<server name="b"><http-listener socket-binding="mcmp"/></server>` + "\n<server name="},
			loopback, "server name ! mcmp.allowed_cidrs", 2},
		"another server with another port": {[]string{"<server name=", `<server name="b"><http-listener socket-binding="b"/></server>` + "\n<server name="},
			everywhere, "http-listener socket-binding - : part of the server b", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := convertStandalone(t, append(c.replacements, "<filters>", filters)...)
			migratetest.WantValue(t, r, "mcmp.allowed_cidrs", c.networks)
			migratetest.WantEntry(t, r, c.entry)
			if got := r.Count(migrate.Manual); got != c.manualSteps {
				t.Errorf("%d manual steps, want %d:\n%s", got, c.manualSteps, r.Report(false))
			}
		})
	}
}

func TestMCMPGetsAPortOfItsOwn(t *testing.T) {
	const clientListener = `<http-listener name="default" socket-binding="http"/>`
	for name, c := range map[string]struct {
		replacements            []string
		clients, workers, entry string
	}{
		"the only listener": {[]string{clientListener, ""}, "10.0.0.1:9090", "10.0.0.1:6666", "! mcmp.listeners: clients keep this port"},
		"no listener":       {[]string{`<http-listener name="management" socket-binding="mcmp"/>`, ""}, "10.0.0.1:8080", "10.0.0.1:9090", "~ mcmp.listeners"},
		"a disabled client listener": {[]string{`name="default" `, `name="default" enabled="false" `}, "", "10.0.0.1:9090",
			"http-listener name ! traffic.listeners: the only http-listener now accepts only MCMP"},
		"TLS on loopback": {[]string{`<http-listener name="m`, `<https-listener name="m`, "${jboss.bind.address:127.0.0.1}", "::1"}, "[::1]:8080", "[::1]:9090",
			"! mcmp.listeners[].tls: set cert_file to the keystore"},
		"settings of the MCMP listener": {[]string{`name="management" `, `name="management" enabled="true" `}, "10.0.0.1:8080", "10.0.0.1:9090",
			"http-listener enabled - : MCMP listeners use the settings in the mcmp section"},
	} {
		t.Run(name, func(t *testing.T) {
			r := convertStandalone(t, c.replacements...)
			if clients, workers := migratetest.ListenerAddresses(t, r); clients != c.clients || workers != c.workers {
				t.Errorf("got %q and %q, want %q and %q", clients, workers, c.clients, c.workers)
			}
			migratetest.WantEntry(t, r, c.entry)
		})
	}
}

func TestAdvertisements(t *testing.T) {
	const group = `multicast-address="224.0.1.9" `
	for _, c := range []struct{ binding, frequency, key, want, entry string }{
		{group, "5000", "enabled", "true", "advertise-socket-binding ~ mcmp.advertise"},
		{group, "5000", "group", "224.0.1.9", "advertise-frequency = mcmp.advertise.interval"},
		{group, "0", "enabled", "", "0 disables advertisements"},
		{group, "often", "interval", "", "advertise-frequency ! : must be a number"},
		{group + `multicast-port="2000"`, "5000", "port", "2000", ""},
		{"", "5000", "enabled", "", "! mcmp.advertise: the socket binding has no multicast address"},
		{`port="x"`, "5000", "enabled", "", "! mcmp.advertise: socket binding a: invalid port x"},
	} {
		r := convertStandalone(t,
			"<mod-cluster ", `<mod-cluster advertise-socket-binding="a" advertise-frequency="`+c.frequency+`" `,
			"</socket-binding-group>", `<socket-binding name="a" `+c.binding+"/></socket-binding-group>")
		migratetest.WantValue(t, r, "mcmp.advertise."+c.key, c.want)
		migratetest.WantEntry(t, r, c.entry)
	}
}
