package api

// Hosts is the response to GET /api/v1/hosts.
type Hosts struct {
	Hosts      []Host `json:"hosts"`      // the declared and the remembered host names
	Replicated bool   `json:"replicated"` // always true

	Sites map[string][]HostSite `json:"sites,omitempty"` // by host name, the items of `shared.sites` that have it
}

// Host is a declared or remembered host name, whose requests never reach another site.
type Host struct {
	Name       string `json:"name"`       // the host name
	Registered bool   `json:"registered"` // a worker has the name as an alias, or belongs to the balancer of one of its sites
}

// HostSite is a declared site of a host name.
type HostSite struct {
	Path     string `json:"path"`     // the path of the site
	Balancer string `json:"balancer"` // its balancer
	Workers  int    `json:"workers"`  // the number of workers in that balancer
}

// ForgottenHosts is the response to POST /api/v1/hosts/forget.
type ForgottenHosts struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Hosts       []string `json:"hosts"`       // the host names that were forgotten
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// ForgetHostsRequest is the request to forget host names.
type ForgetHostsRequest struct {
	Hosts  []string `json:"hosts" required:"true"` // the host names; either all of them are forgotten, or none
	Reason string   `json:"reason,omitempty"`
}

func (q *ForgetHostsRequest) Validate() error {
	if len(q.Hosts) == 0 {
		return InvalidField("hosts", "hosts is empty: list the host names to forget")
	}
	return checkReason(q.Reason)
}

func NoContextPathError(context string) error {
	return InvalidField("context", "context is %q: a context path must start with a slash", context)
}

// SelectorRequest is the name of an application, as an operator has given it.
type SelectorRequest struct {
	Context  string `query:"context" json:"-" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer string `query:"balancer" json:"-"`                // with a balancer other than the site's, the name stays as it is
}

// Selector is the response to GET /api/v1/contexts/resolve.
type Selector struct {
	Host     string `json:"host"`     // the host that identifies the declared site, or else the requested one
	Path     string `json:"path"`     // the context path, which lacks the final slash of a URL
	Balancer string `json:"balancer"` // the balancer of the declared site, or else the requested one

	OuterContexts []string `json:"outer_contexts,omitempty"` // for the URL of a declared site, the contexts that serve it from outside its path
}
