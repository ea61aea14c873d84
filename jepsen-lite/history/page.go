package history

import "time"

// The pages that a Page operation requests. Each name is the last segment of a path.
const (
	PublicPage   = "public"   // has public and max-age, so all users can share it
	PersonalPage = "personal" // has only max-age, so only anonymous users can share it
	PlainPage    = "plain"    // like PersonalPage, but its lifetime is the ttl of the rule
	CookiePage   = "cookie"   // like PublicPage, but sets a cookie, so no two requests can share it
)

// Anonymous is the user of all requests without cookies or credentials.
const Anonymous = "anonymous"

// An Edition is the body of the response to a Page operation. It says how the response was made.
type Edition struct {
	Run     string    `json:"run"`     // the worker's name, and the time at which it started
	Path    string    `json:"path"`    // the path that the worker was asked for
	User    string    `json:"user"`    // the user whom the worker recognized
	Request string    `json:"request"` // the ID of the operation that reached the worker
	Made    time.Time `json:"made"`    // by the clock of the history, because the workers run in the tester's process
}

// IsHit reports whether the Page operation o has got a response that was made for another request.
func (o *Operation) IsHit() bool { return o.Edition != nil && o.Edition.Request != o.ID }
