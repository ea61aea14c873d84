package httpd_test

import (
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

// receiver returns a virtual host that receives MCMP on a port.
func receiver(port, body string) string {
	return "Listen " + port + " ; <VirtualHost *:" + port + "> ; EnableMCMPReceive ; " + body + " ; </VirtualHost> ; "
}

func TestConflictingValuesAreManual(t *testing.T) {
	balancer := func(name string) map[string]string { return map[string]string{"shared.default_balancer": name} }
	closed := balancer("unassigned")
	closed["shared.rules"] = "{when: [{field: registered_balancer, equals: unassigned}], action: reject, status: 403}"
	prod := receiver("6666", "ManagerBalancerName prod")
	for _, c := range []scopeCase{
		{name: "two names", text: prod + receiver("6667", "ManagerBalancerName test"), want: closed, manual: "ManagerBalancerName ManagerBalancerName"},
		{name: "a name and the default", text: prod + receiver("6667", ""), want: closed, manual: "ManagerBalancerName"},
		{name: "one name twice", text: prod + receiver("6667", "ManagerBalancerName Prod"), want: balancer("prod")},
		{name: "an overridden name", text: prod + "ManagerBalancerName test", want: balancer("prod")},
		{name: "another setting", text: receiver("6666", "AdvertiseFrequency 5") + receiver("6667", "AdvertiseFrequency 6"), manual: "AdvertiseFrequency"},
		{name: "two spellings", text: "UseAlias 1 ; " + receiver("6666", "UseAlias On")},
		{name: "a later value in the same host", text: prod + "UseAlias 0 ; UseAlias 1", want: map[string]string{"shared.use_alias": "true"}},
	} {
		t.Run(c.name, c.run)
	}
}

func TestSitesAreDeclaredOnlyIfEachHostHasOneBalancer(t *testing.T) {
	host := func(name, body string) string {
		return "<VirtualHost *:80> ; ServerName " + name + " ; " + body + " ; </VirtualHost> ; "
	}
	one := receiver("6666", "") + host("a.example", "ProxyPass / balancer://a/")
	two := one + host("b.example", "ProxyPass / balancer://b/")
	sites := func(list string) map[string]string { return map[string]string{"shared.sites": list} }
	for _, c := range []scopeCase{
		{name: "two sites", text: two, want: sites("{hosts: [a.example], balancer: a}\n{hosts: [b.example], balancer: b}")},
		{name: "the default balancer", text: two + "ManagerBalancerName a", want: sites("{hosts: [b.example], balancer: b}")},
		{name: "one site", text: one, want: sites("")},
		{name: "aliases", text: two + "UseAlias On", want: sites("")},
		{name: "a host with all balancers", text: two + host("c.example", ""), want: sites("")},
	} {
		t.Run(c.name, c.run)
	}
}

func TestAdviceBesideModCluster(t *testing.T) {
	for _, c := range []scopeCase{
		{name: "stock scripts", text: "ScriptAlias /cgi-bin/ /opt/jboss/httpd/htdocs/cgi-bin/"},
		{name: "other scripts", text: "ScriptAlias /cgi-bin/ /opt/shop/scripts/", manual: "ScriptAlias"},
		{name: "a redirect that applications bypass", text: "Redirect / https://a.example/", warning: "does not apply to the paths of registered"},
		{name: "a redirect to an application", text: "Redirect / /shop/", unsaid: "does not apply to the paths of registered"},
	} {
		c.text = receiver("6666", "") + c.text
		t.Run(c.name, c.run)
	}
}

func TestOnlyABalancerWithoutMembersServesRegisteredApplications(t *testing.T) {
	const site = "UseAlias On ; <VirtualHost *:80> ; ServerName a.example ; UseCanonicalName On ; ProxyPass / balancer://a/ ; </VirtualHost> ; "
	const members = "<Proxy balancer://a> ; BalancerMember http://10.0.0.1 ; </Proxy>"
	for _, c := range []scopeCase{
		{name: "registered workers", text: receiver("6666", "") + site, manual: "UseAlias"},
		{name: "static workers", text: receiver("6666", "") + site + members},
	} {
		t.Run(c.name, c.run)
	}
}

func TestProxySectionOfAnMCMPHostGrantsNoFiles(t *testing.T) {
	const text = `Listen 80
Listen 6666
EnableMCMPReceive
DocumentRoot /srv/www
<Directory /srv/www>
Require all denied
</Directory>
<Proxy *>
Require all granted
</Proxy>
`
	table := routingTable(t, migratetest.ConvertText(t, text), nil)
	if got := (recordedRequest{Path: "/a.txt", Client: "outside"}).send(table, []string{"www/a.txt"}); got != "403" {
		t.Errorf("got %s, want 403", got)
	}
}
