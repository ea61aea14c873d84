package sharedsettings

import (
	"fmt"

	"github.com/quorate/quorate/config"
)

// checkSiteBalancers returns an error if a site has the default balancer in the settings that result from c.
// The error names a key that c sets.
func checkSiteBalancers(c *config.Config, result config.Shared) error {
	refused := map[string]string{}
	for i, site := range result.Sites {
		switch {
		case site.Balancer != result.DefaultBalancer:
		case c.Given("shared.sites"):
			refused[fmt.Sprintf("shared.sites[%d].balancer", i)] = "must not be shared.default_balancer, which every worker without a balancer joins: " +
				"move the site's workers to a balancer of their own, and name that"
		default:
			refused["shared.default_balancer"] = "is the balancer of the site " + site.Hosts[0] + site.Path + ": choose a name that shared.sites does not use"
		}
	}
	return c.Refused(refused)
}
