package outcome

// A Class says what a request's outcome shows about its application.
type Class uint8

const (
	// Primary requests are the application's work, such as pages and API calls.
	Primary Class = iota
	// Background requests are for static assets or for the path of the health check. They often
	// succeed while every page fails.
	Background
	// Exempt requests match a rule with `judge: false`.
	Exempt
)

// Classified counts requests by their kind and their class.
type Classified struct {
	All Counts
	// Background and Exempt are parts of All.
	Background, Exempt Counts
}

// Primary returns the requests of the class Primary.
func (c *Classified) Primary() Counts { return c.All.Since(c.Background).Since(c.Exempt) }

// Judged returns all requests, except for the failures that a rule excuses. No rule excuses a request
// that has not reached a worker.
func (c *Classified) Judged() Counts { return c.All.Since(c.Excused()) }

// Excused returns the failures that do not count against the application.
func (c *Classified) Excused() (excused Counts) {
	for k := range NumKinds {
		if k.BlamesWorker() {
			excused[k] = min(c.Exempt[k], c.All[k])
		}
	}
	return excused
}

// Since returns the increase over earlier totals.
func (c *Classified) Since(earlier *Classified) Classified {
	return Classified{c.All.Since(earlier.All), c.Background.Since(earlier.Background), c.Exempt.Since(earlier.Exempt)}
}

// Move counts the requests of one kind as another.
func (c *Classified) Move(from, to Kind) {
	for _, part := range []*Counts{&c.All, &c.Background, &c.Exempt} {
		part[to] += part[from]
		part[from] = 0
	}
}
