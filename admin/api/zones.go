package api

import "github.com/quorate/quorate/internal/textfmt"

// Zones describes the [zones](cluster.md#zones), and what the loss of each would mean.
type Zones struct {
	// List has the zones in the order of `shared.zones`. A last item without a name counts the replicas
	// and workers that are in no known zone, if there are any.
	List []Zone `json:"list"`
	// Summary says which losses the quorum would survive, for people. It is absent for an earlier state,
	// and before the cluster is formed.
	Summary string `json:"summary,omitempty"`
	// SingleZone lists the first 1,000 applications whose available workers are all in one of several
	// zones, sorted by path.
	SingleZone []ZoneApplication `json:"single_zone,omitempty"`
	// MoreSingleZone is the number of further such applications.
	MoreSingleZone int `json:"more_single_zone,omitempty"`
}

// Zone is a data center or an availability zone.
type Zone struct {
	Name      string        `json:"name"`               // the name in `shared.zones`
	Workers   int           `json:"workers"`            // the number of registered workers
	Available int           `json:"available"`          // how many of them are available for new sessions
	Replicas  *ZoneReplicas `json:"replicas,omitempty"` // its replicas; absent for an earlier state
}

// ZoneReplicas counts the cluster members in a zone.
type ZoneReplicas struct {
	Total           int `json:"total"`            // the number of members
	Reachable       int `json:"reachable"`        // how many of them this replica can reach
	Voters          int `json:"voters"`           // the number of voters
	ReachableVoters int `json:"reachable_voters"` // how many of them this replica can reach

	// QuorumWithout is what would become of the quorum if the zone failed now: `kept`, `lost`, or `unknown`
	// if that depends on voters without a zone. It is absent from the item without a name.
	QuorumWithout string `json:"quorum_without,omitempty"`
}

// The values of ZoneReplicas.QuorumWithout.
const (
	QuorumKept    = "kept"
	QuorumLost    = "lost"
	QuorumUnknown = "unknown"
)

// ZoneApplication is an application whose available workers are all in one zone.
type ZoneApplication struct {
	Context string `json:"context"`        // the context path
	Host    string `json:"host,omitempty"` // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Zone    string `json:"zone"`           // the zone of its available workers
}

// SingleZoneNotes describes the first few of each zone's applications in SingleZone, for people.
func (z *Zones) SingleZoneNotes() (notes []string) {
	const limit = 5
	byZone := map[string][]string{}
	for _, app := range z.SingleZone {
		byZone[app.Zone] = append(byZone[app.Zone], textfmt.Short(app.Host+app.Context))
	}
	for _, zone := range z.List {
		if names := byZone[zone.Name]; len(names) > 0 {
			notes = append(notes, "Available only in "+zone.Name+": "+textfmt.Some(names, limit)+".")
		}
	}
	if z.MoreSingleZone > 0 {
		notes = append(notes, "Also available in only one zone: "+textfmt.Plural(z.MoreSingleZone, "further application", "further applications")+".")
	}
	return notes
}

// ShownZone returns the replica's zone for people: its name, "unknown", or "" if it has none.
func (r Replica) ShownZone() string {
	if r.ZoneUnknown {
		return "unknown"
	}
	return r.Zone
}
