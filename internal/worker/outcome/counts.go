package outcome

import "encoding/json"

// Counts holds a number of requests for each kind. In JSON, it is an object without the zeros.
type Counts [NumKinds]uint64

// Add adds other counts to c.
func (c *Counts) Add(other Counts) {
	for k, n := range other {
		c[k] += n
	}
}

// Since returns the increase over earlier totals.
func (c Counts) Since(earlier Counts) Counts {
	for k, n := range earlier {
		c[k] -= min(n, c[k])
	}
	return c
}

// Sum returns the number of requests whose kind is selected, for example by Kind.FailsUser.
func (c Counts) Sum(selects func(Kind) bool) (sum uint64) {
	for k := range NumKinds {
		if selects(k) {
			sum += c[k]
		}
	}
	return sum
}

// Total returns the number of all requests.
func (c Counts) Total() uint64 { return c.Sum(func(Kind) bool { return true }) }

// MainFailure returns the most frequent kind that fails the user, or Unknown if there is none.
func (c Counts) MainFailure() (main Kind) {
	var most uint64
	for k := range NumKinds {
		if k.FailsUser() && c[k] > most {
			main, most = k, c[k]
		}
	}
	return main
}

func (c Counts) MarshalJSON() ([]byte, error) {
	byKind := map[Kind]uint64{}
	for k := range NumKinds {
		if c[k] > 0 {
			byKind[k] = c[k]
		}
	}
	return json.Marshal(byKind)
}

func (c *Counts) UnmarshalJSON(text []byte) error {
	var byName map[string]uint64
	err := json.Unmarshal(text, &byName)
	*c = Counts{}
	for name, n := range byName {
		c[Named(name)] += n
	}
	return err
}
