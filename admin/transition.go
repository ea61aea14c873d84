package admin

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// RoutingChanges is what the finalization of an upgrade from 0.8.0 or earlier
// [changes](upgrades.md#what-the-finalization-changes).
type RoutingChanges struct {
	List            []RoutingChange `json:"list"`             // those with the most requests first
	Omitted         int             `json:"omitted"`          // the number of further changes
	ObservedSeconds int64           `json:"observed_seconds"` // for how long all replicas have counted requests
}

// RoutingChange is one of RoutingChanges.
type RoutingChange struct {
	Host     string `json:"host"`     // the host name of the requests; empty for any name that no worker or rule lists
	Path     string `json:"path"`     // the start of their path. For the effect of a rule, the host and path are an example
	Effect   string `json:"effect"`   // what applies after the finalization
	Remedy   string `json:"remedy"`   // how to keep the present result
	Requests int    `json:"requests"` // the affected recent requests; 0 if only the settings and workers show the change
}

// Describe returns the text for people, as lines. It accepts a nil receiver, and returns nil if nothing changes.
func (c *RoutingChanges) Describe() (lines []string) {
	if c == nil || len(c.List) == 0 {
		return nil
	}
	for _, x := range c.List {
		demand := "no recent request"
		if x.Requests > 0 {
			demand = textfmt.Plural(x.Requests, "request", "requests")
		}
		lines = append(lines, fmt.Sprintf("%s%s (%s): %s. %s", cmp.Or(x.Host, "*"), x.Path, demand, x.Effect, x.Remedy))
	}
	if c.Omitted > 0 {
		lines = append(lines, textfmt.Plural(c.Omitted, "further change is", "further changes are")+" not shown.")
	}
	observed := textfmt.Duration(time.Duration(c.ObservedSeconds) * time.Second)
	return append(lines, "The requests of the last "+observed+" are counted on all replicas. Clients that ask less often can be missing.")
}

// Refusal returns an error if the changes affect recent requests, and otherwise nil. It accepts a nil receiver.
func (c *RoutingChanges) Refusal() error {
	if c == nil || len(c.List) == 0 || c.List[0].Requests == 0 {
		return nil
	}
	refusal := endpoint.Errorf(endpoint.Refused, "finalizing would change the routing of recent requests")
	refusal.Notes = c.Describe()
	refusal.Hint = "Apply the remedies for the requests that you need, and try again. --force (force=true in the API) finalizes anyway"
	return refusal
}
