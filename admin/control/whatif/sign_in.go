package whatif

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// signInWarnings reports the rules that send browsers to a sign-in page that a declared site keeps them from reaching.
func signInWarnings(c *Change) (list []string) {
	s := c.After()
	if !slices.ContainsFunc(s.Settings().Rules, func(r fsm.Rule) bool { return r.Auth.SignInURL != "" }) {
		return nil
	}
	found := proxy.PreviewTableOf(s).MisroutedSignIns()
	for _, x := range found[:min(maxWarnings, len(found))] {
		list = append(list, fmt.Sprintf("shared.rules[%d].auth.sign_in_url: %s%s goes to the site's balancer %s, not to the worker %s, so browsers cannot sign in. "+
			"Start the rules with {path_prefix: %s, action: route, balancer: %s, auth: {type: none}}",
			x.Rule, x.Host, x.Path, x.SiteBalancer, x.Worker.Route, x.Context, x.Worker.Config.Balancer))
	}
	return list
}
