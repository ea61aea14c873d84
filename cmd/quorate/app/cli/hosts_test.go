package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestHostsAreListedAndForgotten(t *testing.T) {
	hosts := []api.Host{{Name: "a.example", Registered: true}, {Name: "c.example"}}
	const table = "HOST ... STATE\na.example ...registered\nc.example ...no worker\n"
	forgotten := api.ForgottenHosts{Hosts: []string{"c.example"}, Unconfirmed: []string{"lb2"}}
	runStubbed(t, []stubbedCommand{
		{"hosts", clitest.Stubs{clitest.On(api.ListHosts, "{}")}, 0, "No host names are remembered.\n"},
		{"hosts -o json", clitest.Stubs{clitest.On(api.ListHosts, "{}")}, 0, "{}"},
		{"hosts", clitest.Stubs{clitest.On(api.ListHosts, api.Hosts{Hosts: hosts, Replicated: true})}, 0, table},
		{"hosts forget c.example --reason sold", clitest.Stubs{clitest.On(api.ForgetHosts, clitest.IfSent("sold", forgotten))}, 0,
			"quorate: warning: not confirmed by lb2: ...\nThe cluster has forgotten c.example.\n"},
	})
}

func TestDeclaredHostHasARowForEachSite(t *testing.T) {
	hosts := api.Hosts{Replicated: true, Hosts: []api.Host{{Name: "a.example", Registered: true}},
		Sites: map[string][]api.HostSite{"a.example": {{Path: "/", Balancer: "shop", Workers: 2}, {Path: "/wiki", Balancer: "wiki"}}}}
	runStubbed(t, []stubbedCommand{{"hosts", clitest.Stubs{clitest.On(api.ListHosts, hosts)}, 0, "HOST ... STATE\n" +
		"a.example ... declared: / goes to the balancer shop (2 workers)\n" +
		"a.example ... declared: /wiki goes to the balancer wiki (0 workers)\n"}})
}
