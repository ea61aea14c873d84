package errorrate

import "time"

// Buckets is the number of groups into which clients are hashed.
const Buckets = 32

// A Version holds the outcomes of the requests to one version of an application in a rollout or a
// rolling deployment.
type Version struct {
	// Drawn counts the requests whose version was drawn at random, so that no client could choose it.
	Drawn Tally `json:"drawn"`
	// All other requests are counted twice: by the hash of the client's address, and by that of the session.
	ByAddress [Buckets]Tally `json:"by_address"`
	BySession [Buckets]Tally `json:"by_session"`
}

// Add adds the counts of o to v, with the weight k.
func (v *Version) Add(o *Version, k float64) { v.combine(1, o, k) }

// Blend weights the counts of v with k, and adds those of o.
func (v *Version) Blend(k float64, o *Version) { v.combine(k, o, 1) }

func (v *Version) combine(own float64, o *Version, other float64) {
	v.Drawn.combine(own, &o.Drawn, other)
	for i := range Buckets {
		v.ByAddress[i].combine(own, &o.ByAddress[i], other)
		v.BySession[i].combine(own, &o.BySession[i], other)
	}
}

// Others returns the outcomes of the requests whose version was not drawn.
func (v *Version) Others() (sum Tally) {
	for i := range v.ByAddress {
		sum.add(&v.ByAddress[i])
	}
	return sum
}

// All returns the outcomes of all requests.
func (v *Version) All() Tally { return v.Drawn.Plus(v.Others()) }

// Requests returns All().Requests, at a lower cost.
func (v *Version) Requests() float64 {
	var others float64
	for i := range v.ByAddress {
		others += v.ByAddress[i].Requests
	}
	return v.Drawn.Requests + others
}

// A Step holds one replica's outcomes since a step of a rollout, or a rolling deployment, started.
type Step struct {
	Context string  `json:"context"`
	Rollout int64   `json:"rollout"` // the rollout's ID, or the run of a rolling deployment
	IsRoll  bool    `json:"is_roll,omitempty"`
	Number  int     `json:"number"`
	Old     Version `json:"old"`
	New     Version `json:"new"`
	// Waiting is the number of requests that are waiting for a worker of the new version to warm up.
	Waiting int `json:"waiting,omitempty"`
	// LongestWait is the age of the new version's oldest request that has no response and does not count as hung yet.
	LongestWait time.Duration `json:"longest_wait,omitempty"`
	// Others has the other applications of the workers that a roll restarts. Their Context can include a host name.
	Others []Step `json:"others,omitempty"`
	// Losses has the recent losses of the new version, also those of earlier steps, oldest first.
	Losses []Loss `json:"losses,omitempty"`
}

// A Loss records that a worker of the new version has stopped working.
type Loss struct {
	Worker string    `json:"worker"`
	At     time.Time `json:"at"`
}

// MinHang is the time without a response after which a slow request counts as hung.
const MinHang = 10 * time.Second
