package cli

import (
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestHostsAreListedAndForgotten(t *testing.T) {
	hosts := []admin.Host{{Name: "a.example", Registered: true}, {Name: "c.example"}}
	const table = "HOST ... STATE\na.example ...registered\nc.example ...no worker\n"
	forgotten := admin.ForgottenHosts{Hosts: []string{"c.example"}, Unconfirmed: []string{"lb2"}}
	runStubbed(t, []stubbedCommand{
		{"hosts", stubs{on(admin.ListHosts, "{}")}, 0, "No host names are remembered.\n"},
		{"hosts -o json", stubs{on(admin.ListHosts, "{}")}, 0, "{}"},
		{"hosts", stubs{on(admin.ListHosts, admin.Hosts{Hosts: hosts, Replicated: true})}, 0, table},
		{"hosts forget c.example --reason sold", stubs{on(admin.ForgetHosts, ifSent("sold", forgotten))}, 0,
			"quorate: warning: not confirmed by lb2: ...\nThe cluster has forgotten c.example.\n"},
	})
}

func TestDeclaredHostHasARowForEachSite(t *testing.T) {
	hosts := admin.Hosts{Replicated: true, Hosts: []admin.Host{{Name: "a.example", Registered: true}},
		Sites: map[string][]admin.HostSite{"a.example": {{Path: "/", Balancer: "shop", Workers: 2}, {Path: "/wiki", Balancer: "wiki"}}}}
	runStubbed(t, []stubbedCommand{{"hosts", stubs{on(admin.ListHosts, hosts)}, 0, "HOST ... STATE\n" +
		"a.example ... declared: / goes to the balancer shop (2 workers)\n" +
		"a.example ... declared: /wiki goes to the balancer wiki (0 workers)\n"}})
}
