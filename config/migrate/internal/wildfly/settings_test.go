package wildfly_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

// The product of a per-thread limit and the number of threads is capped at the largest value that
// the configuration accepts.
func TestWildFlyPerThreadLimitDoesNotOverflow(t *testing.T) {
	xml := strings.NewReplacer(
		`<mod-cluster `, `<mod-cluster connections-per-thread="2147483647" `,
		`<profile>`, `<profile><subsystem xmlns="urn:jboss:domain:io:3.0"><worker name="default" io-threads="8"/></subsystem>`,
	).Replace(standalone)
	doc := string(migratetest.FakeFiles{"s.xml": xml}.Convert(t, migrate.Options{}, "s.xml").Document)
	if want := "max_connections: 2147483647"; !strings.Contains(doc, want) {
		t.Errorf("want %q in\n%s", want, doc)
	}
}

func TestFilterAttributesBecomeSettings(t *testing.T) {
	for _, c := range []struct{ attribute, key, want, entry string }{
		{`failover-strategy="LOAD_BALANCED"`, "shared.failover", "load_balanced", "failover-strategy = shared.failover"},
		{`failover-strategy="RANDOM"`, "shared.failover", "", "must be LOAD_BALANCED or DETERMINISTIC"},
		{`request-queue-size="0"`, "upstream.pool.queue_timeout", "0s", "no request waits for a full pool"},
		{`request-queue-size="1"`, "upstream.pool.queue_timeout", "", "limited by time instead of size"},
		{`request-queue-size="x"`, "upstream.pool.queue_timeout", "", "request-queue-size ! : must be a number"},
		{`max-retries="x"`, "upstream.retry.max", "", "max-retries ! : must be a number"},
		{`cached-connections-per-thread="5"`, "upstream.pool.max_idle", "", "so the default was kept"},
		{`ssl-context="a"`, "upstream.tls", "", "ssl-context ! upstream.tls"},
		{`other="1"`, "shared.use_alias", "false", "other ! : quorate migrate does not recognize this attribute"},
	} {
		r := convertStandalone(t, "<mod-cluster ", "<mod-cluster "+c.attribute+" ")
		migratetest.WantValue(t, r, c.key, c.want)
		migratetest.WantEntry(t, r, c.entry)
	}
}

func TestInterfaceDeterminesTheAddress(t *testing.T) {
	for _, c := range []struct{ criterion, host, manualSteps string }{
		{"<any-address/>", "", ""},
		{"<loopback/>", "127.0.0.1", ""},
		{`<loopback-address value="127.0.0.2"/>`, "127.0.0.2", ""},
		{`<inet-address value="${unknown}"/>`, "127.0.0.1", "inet-address value"},
		{`<nic name="eth0"/>`, "127.0.0.1", "interface name"},
	} {
		r := convertStandalone(t, `<inet-address value="${jboss.bind.address:127.0.0.1}"/>`, c.criterion)
		if clients, _ := migratetest.ListenerAddresses(t, r); clients != c.host+":8080" || migratetest.ManualSteps(r) != c.manualSteps {
			t.Errorf("%s: got %s, want the host %q and the manual steps %q\n%s", c.criterion, clients, c.host, c.manualSteps, r.Report(false))
		}
	}
}

func TestOnlyDifferentValuesOfOneSettingConflict(t *testing.T) {
	for _, c := range []struct{ first, second, manualSteps string }{
		{`max-headers="50"`, `max-headers="50"`, ""},
		{`max-headers="50"`, `max-headers="60"`, "http-listener max-headers"},
		{`max-header-size="8192"`, `max-header-size="9000"`, "http-listener max-header-size"},
		{`max-headers="50"`, `max-headers="60" enabled="false"`, ""},
		{"", `max-headers="60"`, ""},
		{`tcp-backlog="50"`, `tcp-backlog="60"`, ""},
	} {
		r := convertStandalone(t,
			`socket-binding="http"/>`, `socket-binding="http" `+c.first+`/><http-listener name="b" socket-binding="b" `+c.second+"/>",
			"</socket-binding-group>", `<socket-binding name="b" port="81"/></socket-binding-group>`)
		if got := migratetest.ManualSteps(r); got != c.manualSteps {
			t.Errorf("%s and %s: the manual steps are %q, want %q", c.first, c.second, got, c.manualSteps)
		}
	}
}

// A listener without disallowed-methods rejects TRACE. The MCMP listener does not count.
func TestDisallowedMethodsOfAllListenersAreCombined(t *testing.T) {
	for second, want := range map[string]string{
		"":                         "PUT\nDELETE\nTRACE",
		`disallowed-methods=""`:    "PUT\nDELETE",
		`disallowed-methods="PUT"`: "PUT\nDELETE",
	} {
		r := convertStandalone(t, `socket-binding="http"/>`, `socket-binding="http" disallowed-methods="PUT,DELETE"/><https-listener name="b" `+second+"/>")
		migratetest.WantValue(t, r, "traffic.disallowed_methods", want)
	}
}

func TestOnlyProtocolsWithoutTLS12NeedASetting(t *testing.T) {
	for protocols, wantManual := range map[string]bool{"TLSv1.2,TLSv1.3": false, "TLSv1.3": true} {
		r := convertStandalone(t, `socket-binding="http"/>`, `socket-binding="http" enabled-protocols="`+protocols+`"/>`)
		if entries := migratetest.Entries(r); strings.Contains(entries, "tls.min_version") != wantManual {
			t.Errorf("%s:\n%s", protocols, entries)
		}
	}
}
