package route

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// A MisroutedSignIn describes a rule whose sign_in_url is a path that a declared site takes, although
// a worker of another balancer has the page.
type MisroutedSignIn struct {
	Rule         int // index in shared.rules
	Host, Path   string
	SiteBalancer string
	Worker       *fsm.Node // the worker that has the page
	Context      string    // that worker's context for the path
}

// MisroutedSignIns returns one example for each such rule. A site's context / can have a sign-in page too, so
// a rule is reported only if another worker has a longer context for the path than the site.
func (t *Table) MisroutedSignIns() (list []MisroutedSignIn) {
	if t.sites == nil {
		return nil
	}
	for i := range t.rules.List {
		if found, ok := t.findMisroutedSignIn(&t.rules.List[i]); ok {
			list = append(list, found)
		}
	}
	return list
}

func (t *Table) findMisroutedSignIn(r *rules.Rule) (found MisroutedSignIn, ok bool) {
	page, err := url.Parse(r.Rule.Auth.SignInURL)
	if err != nil || page.Host != "" || page.Path == "" {
		return found, false
	}
	worker, context := t.longestContextOf(page.Path, func(n *fsm.Node) bool { return t.canHaveSignInPage(r, n) })
	if worker == nil || context == "/" {
		return found, false
	}
	for _, host := range t.hostsThatSignIn(r) {
		f := t.matchBrowserRequest(r, host, page.Path)
		site := t.siteOf(f)
		action := f.matched.ActionRule()
		isDecidedByRule := action != nil && (action.Action != "route" || action.BalancerName != "")
		if site == nil || isDecidedByRule || f.Path.Match != page.Path {
			continue
		}
		_, own := t.longestContextOf(page.Path, func(n *fsm.Node) bool { return fsm.Lower(n.Config.Balancer) == site.Balancer })
		if len(own) < len(context) {
			return MisroutedSignIn{Rule: r.Number, Host: host, Path: page.Path, SiteBalancer: site.Balancer, Worker: worker, Context: context}, true
		}
	}
	return found, false
}

// canHaveSignInPage reports whether n is the authentication service of r, or belongs to no site. The contexts of
// other sites say nothing about where the page is.
func (t *Table) canHaveSignInPage(r *rules.Rule, n *fsm.Node) bool {
	service, err := url.Parse(r.Rule.Auth.URL)
	isService := err == nil && service.Scheme+"://"+service.Host == n.Config.URL()
	return isService || t.ownerOf(n) == ""
}

// longestContextOf returns the longest context for a path among the selected workers, and a worker that has it.
func (t *Table) longestContextOf(path string, selects func(*fsm.Node) bool) (worker *fsm.Node, context string) {
	for _, n := range t.State().Nodes() {
		if n.Removed != 0 || !selects(n) {
			continue
		}
		for _, v := range n.VHosts {
			for i := range v.Contexts {
				if own := string(v.Contexts[i].Path); isWithinContext(path, own) && len(own) > len(context) {
					worker, context = n, own
				}
			}
		}
	}
	return worker, context
}

// hostsThatSignIn returns examples of the host names under which r authenticates the requests of declared sites.
func (t *Table) hostsThatSignIn(r *rules.Rule) (hosts []string) {
	prefix := cmp.Or(r.Path, strings.TrimSuffix(r.PathPrefix, "*"), "/")
	try := func(name, path string) {
		host := ruletext.SampleHost(name)
		if f := t.matchBrowserRequest(r, host, path); t.siteOf(f) != nil && isAuthenticatedBy(r, f) {
			hosts = append(hosts, host)
		}
	}
	for _, name := range r.Hosts {
		try(name, prefix)
	}
	for _, site := range t.State().Settings().Sites {
		path := prefix
		if ruletext.Within(site.Path, prefix) {
			path = site.Path
		}
		for _, name := range site.Hosts {
			try(name, path)
		}
	}
	return slices.Compact(hosts)
}

// isAuthenticatedBy compares the numbers of the rules, because a rule that is passed over applies as a copy.
func isAuthenticatedBy(r *rules.Rule, f *Request) bool {
	by := f.matched.AuthRule()
	return by != nil && by.Number == r.Number
}

// matchBrowserRequest applies the rules to a GET request with a scheme, a port and a client that r matches.
func (t *Table) matchBrowserRequest(r *rules.Rule, host, path string) *Request {
	browser := t.proberFor(r)
	browser.sample = rules.Sample{Method: http.MethodGet}
	if len(r.ClientNetworks) > 0 {
		browser.client = r.ClientNetworks[0].Addr()
	}
	f, _ := browser.request(hostname.NormalizeAlias(host), path) // an invalid path matches no site
	t.Match(&f, new(Matched))
	return &f
}
