package errorrate

// Buckets is the number of groups into which clients are hashed.
const Buckets = 32

// A Version holds the outcomes of the requests to one version of an application in a rollout.
type Version struct {
	// Drawn counts the requests whose version was drawn at random, so that no client could choose it.
	Drawn Counts `json:"drawn"`
	// All other requests are counted twice: by the hash of the client's address, and by that of the session.
	ByAddress [Buckets]Counts `json:"by_address"`
	BySession [Buckets]Counts `json:"by_session"`
}

// Add adds the counts of o to v, with the weight k.
func (v *Version) Add(o *Version, k float64) {
	v.Drawn = v.Drawn.Plus(o.Drawn.Times(k))
	for i := range Buckets {
		v.ByAddress[i] = v.ByAddress[i].Plus(o.ByAddress[i].Times(k))
		v.BySession[i] = v.BySession[i].Plus(o.BySession[i].Times(k))
	}
}

// Others returns the outcomes of the requests whose version was not drawn.
func (v *Version) Others() (sum Counts) {
	for _, c := range v.ByAddress {
		sum = sum.Plus(c)
	}
	return sum
}

// All returns the outcomes of all requests.
func (v *Version) All() Counts { return v.Drawn.Plus(v.Others()) }

// A Step holds one replica's outcomes since a step of a rollout started.
type Step struct {
	Context string  `json:"context"`
	Rollout int64   `json:"rollout"` // the rollout's ID
	Number  int     `json:"number"`
	Old     Version `json:"old"`
	New     Version `json:"new"`
}
