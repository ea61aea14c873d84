package errorrate

import "github.com/quorate/quorate/internal/worker/outcome"

// An Application is one replica's count of the last minute's requests to an application.
type Application struct {
	// Context is the context path.
	Context string `json:"context"`
	// Host is the host name in the application's identity.
	Host string `json:"host,omitempty"`
	// Requests is the number of requests that were answered or have failed. Refusals and files are left out, so
	// that they cannot hide an outage.
	Requests uint32 `json:"requests"`
	// Errors is the number of failed requests, apart from those that were abandoned or found no worker.
	Errors uint32 `json:"errors,omitempty"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers,omitempty"`

	// Outcomes counts all requests.
	Outcomes outcome.Counts `json:"outcomes,omitzero"`
	// Unanswered is the number of primary requests that were abandoned or became overdue in the last 15 to 30 seconds.
	Unanswered uint32 `json:"unanswered,omitempty"`
	// Answered is the number of primary requests that the application has served in the last 30 to 45 seconds.
	Answered uint32 `json:"answered,omitempty"`
	// Streak is the number of primary requests that workers have failed since about the last served one, however long ago.
	Streak uint32 `json:"streak,omitempty"`

	// Background and Exempt are the parts of Outcomes in these classes.
	Background outcome.Counts `json:"background,omitzero"`
	Exempt     outcome.Counts `json:"exempt,omitzero"`
}

// SetOutcomes sets Outcomes, Requests and Errors.
func (a *Application) SetOutcomes(c outcome.Counts) {
	a.Outcomes = c
	a.Requests = uint32(c.Sum(outcome.Kind.IsAnswered) + c.Sum(outcome.Kind.FailsUser))
	a.Errors = uint32(c.Sum(outcome.Kind.FailsUser) - c[outcome.Abandoned] - c[outcome.NoWorker])
}

// SetClassified is like SetOutcomes, but also sets Background and Exempt.
func (a *Application) SetClassified(c outcome.Classified) {
	a.SetOutcomes(c.All)
	a.Background, a.Exempt = c.Background, c.Exempt
}

// Classified returns the argument of SetClassified.
func (a *Application) Classified() outcome.Classified {
	return outcome.Classified{All: a.Outcomes, Background: a.Background, Exempt: a.Exempt}
}

// Add adds the counts of one replica.
func (m *Minute) Add(a *Application) {
	m.Requests.All.Add(a.Outcomes)
	m.Requests.Background.Add(a.Background)
	m.Requests.Exempt.Add(a.Exempt)
	m.Unanswered += a.Unanswered
	m.Answered += a.Answered
	m.Streak += a.Streak
}
