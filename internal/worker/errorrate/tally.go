package errorrate

// A Tally counts what the users of one version of an application have experienced. The numbers are
// fractional after they have been weighted. Each request has one Result, but Slow includes Hung.
type Tally struct {
	Requests     float64 `json:"n,omitempty"`
	Failures     float64 `json:"f,omitempty"` // see outcome.Kind.BlamesVersion
	ClientErrors float64 `json:"c,omitempty"` // 4xx responses
	Redirects    float64 `json:"r,omitempty"`
	Slow         float64 `json:"s,omitempty"` // requests that took far longer than usual for the old version
	Hung         float64 `json:"h,omitempty"` // slow requests that had no response for many seconds
	// Diverted counts the requests that went to the old version because the new one had no free slot.
	// They are not part of Requests.
	Diverted float64 `json:"d,omitempty"`
}

// A Result is what a user has experienced with a request that was not served quickly.
type Result int

// The results, from the worst to the best.
const (
	Failed Result = iota
	Hung
	ClientError
	Redirected
	Slow // or diverted
)

// With returns the number of requests whose result is r.
func (t *Tally) With(r Result) float64 {
	switch r {
	case Failed:
		return t.Failures
	case Hung:
		return t.Hung
	case ClientError:
		return t.ClientErrors
	case Redirected:
		return t.Redirects
	}
	return t.Slow - t.Hung + t.Diverted
}

// AtMost returns the requests, and as failures those whose result is r or worse.
func (t *Tally) AtMost(r Result) Counts {
	c := Counts{Requests: t.Requests}
	for worse := range r + 1 {
		c.Failures += t.With(worse)
	}
	if r == Slow {
		c.Requests += t.Diverted
	}
	return c
}

// Plus returns the sum of t and u.
func (t Tally) Plus(u Tally) Tally {
	t.add(&u)
	return t
}

func (t *Tally) add(u *Tally) {
	t.Requests += u.Requests
	t.Failures += u.Failures
	t.ClientErrors += u.ClientErrors
	t.Redirects += u.Redirects
	t.Slow += u.Slow
	t.Hung += u.Hung
	t.Diverted += u.Diverted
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
	t.Redirects = own*t.Redirects + other*u.Redirects
	t.Slow = own*t.Slow + other*u.Slow
	t.Hung = own*t.Hung + other*u.Hung
	t.Diverted = own*t.Diverted + other*u.Diverted
}
