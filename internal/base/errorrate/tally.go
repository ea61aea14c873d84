package errorrate

// A Tally counts what the users of one version of an application have experienced. The numbers are
// fractional after they have been weighted. Release 0.4.0 reports only the first two.
type Tally struct {
	Requests     float64 `json:"n,omitempty"`
	Failures     float64 `json:"f,omitempty"` // see outcome.Kind.BlamesVersion
	ClientErrors float64 `json:"c,omitempty"` // 4xx responses
	Slow         float64 `json:"s,omitempty"` // requests that took far longer than usual for the old version
	Hung         float64 `json:"h,omitempty"` // slow requests that had no response for many seconds
	// Diverted counts the requests that went to the old version because the new one had no free slot.
	// They are not part of Requests.
	Diverted float64 `json:"d,omitempty"`
}

// Plus returns the sum of t and u.
func (t Tally) Plus(u Tally) Tally {
	t.combine(1, &u, 1)
	return t
}

// Times returns t with the weight k.
func (t Tally) Times(k float64) Tally {
	t.combine(k, &Tally{}, 0)
	return t
}

// combine replaces t with the weighted sum of t and u.
func (t *Tally) combine(own float64, u *Tally, other float64) {
	t.Requests = own*t.Requests + other*u.Requests
	t.Failures = own*t.Failures + other*u.Failures
	t.ClientErrors = own*t.ClientErrors + other*u.ClientErrors
	t.Slow = own*t.Slow + other*u.Slow
	t.Hung = own*t.Hung + other*u.Hung
	t.Diverted = own*t.Diverted + other*u.Diverted
}
