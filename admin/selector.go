package admin

import (
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

// splitSelector moves the host of a selector such as "shop.example/" from a request's context to its alias.
func splitSelector(context, alias *string) error {
	id := appid.Parse(*context)
	if id.Host == "" {
		return nil
	}
	if *alias != "" && !strings.EqualFold(*alias, id.Host) {
		return invalidField("alias", "alias is %q, but context has the host %q: specify only one", *alias, id.Host)
	}
	*context, *alias = string(id.Path), id.Host
	return nil
}

// resolveSite replaces any host of a declared site with the one under which its holds are stored.
func (q *IntentRequest) resolveSite(st *fsm.State, worker fsm.JVMRoute) {
	q.Alias = appid.ResolveOn(st, appid.ID{Host: q.Alias, Path: fsm.Path(q.Context)}, worker).Host
}

// SelectorRequest is the name of an application, as an operator has given it.
type SelectorRequest struct {
	Context  string `query:"context" json:"-" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer string `query:"balancer" json:"-"`                // with a balancer other than the site's, the name stays as it is
}

// Selector is the response to GET /api/v1/contexts/resolve.
type Selector struct {
	Host     string `json:"host"`     // the host that identifies the declared site, or else the requested one
	Balancer string `json:"balancer"` // the balancer of the declared site, or else the requested one

	OuterContexts []string `json:"outer_contexts,omitempty"` // for the URL of a declared site, the contexts that serve it from outside its path
}

func resolveSelector(c *call, q *SelectorRequest) (Selector, error) {
	id := appid.Parse(q.Context)
	if err := checkContextPath(string(id.Path)); err != nil {
		return Selector{}, err
	}
	st, err := c.latestState()
	if err != nil {
		return Selector{}, err
	}
	id, balancer := appid.Resolve(st, id, q.Balancer)
	resolved := Selector{Host: id.Host, Balancer: balancer}
	for _, path := range st.OuterContexts(id.Host, id.Path) {
		resolved.OuterContexts = append(resolved.OuterContexts, string(path))
	}
	return resolved, nil
}
