package wildfly_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

// Parts of the standalone server, for tests to replace.
const (
	balancerRef    = `<filter-ref name="lb"/>`
	balancerFilter = `<mod-cluster name="lb" management-socket-binding="mcmp"/>`
	defaultHost    = `<host name="default-host">` + balancerRef + `</host>`
)

const filters = `<filters>
<gzip name="gzip"/>
<expression-filter name="ten" expression="ip-access-control(acl={'10.0.0.0/8 allow'})"/>
<expression-filter name="office" expression="ip-access-control(acl={'10.1.0.0/16 allow', '192.0.2.1 allow'})"/>
<expression-filter name="nobody" expression="ip-access-control(acl={'10.0.0.0/8 deny'})"/>
<expression-filter name="everybody" expression="ip-access-control(default-allow=true, acl={'10.0.0.0/8 allow'})"/>
<expression-filter name="upper" expression="ip-access-control(default-allow=true, acl={'0.0.0.0/1 deny'})"/>
<expression-filter name="gone" expression="response-code(410)"/>
<expression-filter name="module" module="example" expression="response-code(410)"/>
<expression-filter name="redirect" expression="path-prefix(/r) -> redirect(/s)"/>
`

// refOn returns a reference to a filter that applies to a path prefix.
func refOn(filter, prefix string) string {
	return `<filter-ref name="` + filter + `" predicate="path-prefix(` + prefix + `)"/>`
}

func TestFiltersOfAHostBecomeRules(t *testing.T) {
	const closed = "{allow_clients: [none]}"
	for name, c := range map[string]struct {
		refs  string
		rules []string
		entry string
	}{
		"only the balancer": {balancerRef, nil, "filter-ref name ~ : every listener routes requests"},
		"an unused filter":  {balancerRef, nil, "gzip - : no host uses this filter\n"},
		"compression":       {`<filter-ref name="gzip"/>` + balancerRef, nil, "filter-ref name ! : this filter is not converted, so requests"},
		"a list of all":     {refOn("everybody", "/a") + balancerRef, nil, "expression-filter expression ~ shared.rules"},
		"a module":          {`<filter-ref name="module"/>` + balancerRef, []string{closed}, "may restrict access"},
		"no such filter":    {`<filter-ref name="other"/>` + balancerRef, []string{closed}, "may restrict access"},
		"disjoint paths":    {refOn("redirect", "/a") + balancerRef, nil, "expression-filter expression - : the predicates match no request"},
		"a higher priority": {`<filter-ref name="gone" priority="2"/>` + balancerRef, nil, "filter-ref name ! shared.rules: omitted: this filter runs after"},
		"an equal priority": {balancerRef + `<filter-ref name="gone" priority="1"/>`, []string{"{action: reject, status: 410}"}, "filter-ref priority ~ shared.rules"},
		"an invalid priority": {balancerRef + `<filter-ref name="gone" priority="0"/>`, []string{"{action: reject, status: 410}"},
			"filter-ref priority ! shared.rules: must be a positive number"},
		"an exact path": {`<filter-ref name="gone" predicate="path(/a)"/>` + balancerRef, []string{"{path_prefix: /a, allow_clients: [none]}"},
			"all clients are denied for /a, because only path-prefix predicates are converted"},
		"nested lists": {refOn("ten", "/a") + refOn("office", "/b") + refOn("office", "/a/b") + balancerRef, []string{
			"{path_prefix: /a/b, allow_clients: [10.1.0.0/16]}",
			"{path_prefix: /a, allow_clients: [10.0.0.0/8]}",
			"{path_prefix: /b, allow_clients: [10.1.0.0/16 192.0.2.1/32]}",
		}, "filter-ref predicate - : see the filter"},
		"two lists for one path": {refOn("ten", "/a") + refOn("office", "/a") + balancerRef, []string{"{path_prefix: /a, allow_clients: [10.1.0.0/16]}"},
			"expression-filter - : see the filter's expression"},
		"a list around another status": {refOn("upper", "/a") + refOn("gone", "/a/b") + balancerRef, []string{
			"{path_prefix: /a, clients: [0.0.0.0/1], action: reject, status: 403}",
			"{path_prefix: /a/b, action: reject, status: 410}",
		}, "filter-ref name - : see the filter"},
		"a list within another status": {refOn("upper", "/a/b") + refOn("gone", "/a") + balancerRef, []string{
			"{path_prefix: /a/b, clients: [0.0.0.0/1], action: reject, status: 403}",
			"{path_prefix: /a, action: reject, status: 410}",
		}, ""},
		"a list beside another status": {refOn("ten", "/a") + refOn("gone", "/b") + balancerRef, []string{
			"{path_prefix: /b, action: reject, status: 410}",
			"{path_prefix: /a, allow_clients: [10.0.0.0/8]}",
		}, ""},
		"lists outside the balanced path": {refOn("ten", "/a") + refOn("ten", "/b") + refOn("nobody", "/c") + refOn("lb", "/a"), []string{
			"{path_prefix: /a, allow_clients: [10.0.0.0/8]}",
			"{path_prefix: /b, allow_clients: [10.0.0.0/8]}",
			"{path_prefix: /c, allow_clients: [none]}",
			"{path_prefix: /a, action: route}",
			"{path_prefix: /b, clients: [10.0.0.0/8], action: reject}",
			"{path_prefix: /b, action: reject, status: 403}",
			"{path_prefix: /c, action: reject, status: 403}",
			"{action: reject}",
		}, "filter-ref predicate ~ shared.rules"},
		"a list around the balanced path": {refOn("ten", "/") + refOn("lb", "/a"), []string{
			"{allow_clients: [10.0.0.0/8]}",
			"{path_prefix: /a, action: route}",
			"{clients: [10.0.0.0/8], action: reject}",
			"{action: reject, status: 403}",
		}, ""},
		"a balancer with another predicate": {`<filter-ref name="lb" predicate="path(/a)"/>`, []string{"{action: reject}"},
			"filter-ref predicate ! shared.rules: these requests now receive 404"},
		"an access log": {balancerRef + "<access-log/>", nil, "access-log ~ access_log.enabled"},
		"an invoker":    {balancerRef + "<http-invoker/>", nil, "http-invoker - : applies only to deployed applications"},
		"a location":    {balancerRef + `<location name="/" handler="files"/>`, nil, "location name ! : add a rule with action: files"},
	} {
		t.Run(name, func(t *testing.T) {
			r := convertStandalone(t, balancerRef, c.refs, "<filters>", filters)
			migratetest.WantValue(t, r, "shared.rules", strings.Join(c.rules, "\n"))
			migratetest.WantEntry(t, r, c.entry)
		})
	}
}

func TestEachHostNameBelongsToOneHost(t *testing.T) {
	const gone = `<filter-ref name="gone"/>` + balancerRef + "</host>"
	for name, c := range map[string]struct{ hosts, rules, entry string }{
		"aliases": {defaultHost + `<host name="b" alias="B.example,b">` + gone,
			"{hosts: [b.example b], action: reject, status: 410}", "host alias ~ shared.rules"},
		"a wildcard": {defaultHost + `<host name="b" alias="*.example">` + gone,
			"{hosts: [b], action: reject, status: 410}", "the alias *.example was omitted"},
		"an unknown name": {defaultHost + `<host name="${name}">` + gone,
			"{allow_clients: [none]}", "the default host would receive the requests for the unknown name ${name}"},
		"a name of the default host": {`<host name="b">` + gone + `<host name="default-host" alias="b">` + balancerRef + "</host>",
			"{hosts: [b], allow_clients: [none]}", "two hosts have the name b"},
		"a name of another host": {defaultHost + `<host name="b">` + gone + `<host name="c" alias="b">` + balancerRef + "</host>",
			"{hosts: [b], allow_clients: [none]}\n{hosts: [b], action: reject, status: 410}", "two hosts have the name b"},
		"an empty host": {defaultHost + `<host name="b"/>`,
			"{hosts: [b], action: reject}\n{action: route}", "host name ! shared.rules: closed now: this host's names receive 404"},
		"no default host": {`<host name="b" default-web-module="a.war">` + balancerRef + "</host>",
			"{hosts: [b], action: route}\n{action: reject}", "host default-web-module - : applies only to deployed applications"},
		"a restricted default host": {`<host name="default-host" alias="a">` + gone + `<host name="b">` + refOn("lb", "/b") + "</host>",
			"{hosts: [b], path_prefix: /b, action: route}\n{hosts: [b], action: reject}\n{hosts: [b], allow_clients: [all]}\n{action: reject, status: 410}\n{action: route}",
			"host alias - : \n"},
	} {
		t.Run(name, func(t *testing.T) {
			r := convertStandalone(t, defaultHost, c.hosts, "<filters>", filters)
			migratetest.WantValue(t, r, "shared.rules", c.rules)
			migratetest.WantEntry(t, r, c.entry)
		})
	}
}

func TestFixedBackendsAreListed(t *testing.T) {
	const handler = `<handlers><reverse-proxy name="p"><host name="a" outbound-socket-binding="a" scheme="ajp" path="/shop"/>
<host name="b" outbound-socket-binding="b"/></reverse-proxy></handlers><filters>`
	const binding = `<outbound-socket-binding name="a"><remote-destination host="::1" port="8009"/></outbound-socket-binding></socket-binding-group>`
	const backends = ": ajp://[::1]:8009/shop, http://b\n"

	r := convertStandalone(t, "<filters>", handler, "</socket-binding-group>", binding, "</host>", `<location name="/" handler="p"/></host>`)
	migratetest.WantEntry(t, r, "with this path as their context"+backends)

	r = convertStandalone(t, "<filters>", handler, "</socket-binding-group>", binding, balancerFilter, "")
	migratetest.WantEntry(t, r, "add its backends as static workers"+backends)
	migratetest.WantEntry(t, r, "http-listener socket-binding ! : not converted")

	r = convertStandalone(t, balancerFilter, `<expression-filter name="lb" expression="reverse-proxy({'http://a'})"/>`)
	migratetest.WantEntry(t, r, "add its backends as static workers\n")

	r = convertStandalone(t, balancerFilter, `<expression-filter name="lb" expression="compress"/>`)
	migratetest.WantEntry(t, r, "this WildFly is a worker")
}
