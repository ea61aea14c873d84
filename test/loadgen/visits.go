package loadgen

import "fmt"

// requestsPerSession is the number of Counted requests after which Browse starts a new session.
// Without new sessions, a restarted worker would never get any.
const requestsPerSession = 15

// Get returns a visit that requests one of the paths. Each client uses them in turn.
func Get(paths ...string) func(*Client) {
	return func(c *Client) { c.Send(Request{Path: paths[(c.ID+c.Visits)%len(paths)]}) }
}

// Browse returns a visit that sends one of the requests. Each client uses them in turn, and also
// the targets.
func Browse(requests ...Request) func(*Client) {
	return func(c *Client) {
		turn := c.ID + c.Visits
		round, index := turn/len(requests), turn%len(requests)
		c.target = round + index // each request reaches another target in the next round
		if requests[index].Counted && c.session.count >= requestsPerSession {
			c.EndSession()
		}
		c.Send(requests[index])
	}
}

// WantBody returns a Request.Check for an exact body.
func WantBody(want string) func(Record) error {
	return func(r Record) error {
		if r.Body != want {
			return fmt.Errorf("got the body %q, want %q", r.Body, want)
		}
		return nil
	}
}
