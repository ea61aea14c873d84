package errorrate

import "github.com/quorate/quorate/internal/base/outcome"

// An Application is one replica's count of the last minute's requests to an application.
type Application struct {
	// Context is the context path.
	Context string `json:"context"`
	// Host is the host name in the application's identity. Release 0.4.0 reports all sites at a path together.
	Host string `json:"host,omitempty"`
	// Requests is the number of requests that were answered or have failed. Refusals and files are left out, so
	// that they cannot hide an outage.
	Requests uint32 `json:"requests"`
	// Errors is the number of requests in Failures.
	Errors uint32 `json:"errors,omitempty"`
	// Workers lists the workers that caused the latest errors.
	Workers []string `json:"workers,omitempty"`

	// Release 0.5.0 does not report the following fields.

	// Outcomes counts all requests.
	Outcomes outcome.Counts `json:"outcomes,omitzero"`
	// Unanswered is the number of requests that were abandoned or became overdue in the last 15 to 30 seconds.
	Unanswered uint32 `json:"unanswered,omitempty"`
	// Answered is the number of requests that the application has served in the last 30 to 45 seconds.
	Answered uint32 `json:"answered,omitempty"`
	// Streak is the number of errors that workers have caused since about the last answered request, however long ago.
	Streak uint32 `json:"streak,omitempty"`
}

// SetOutcomes sets Outcomes, Requests and Errors.
func (a *Application) SetOutcomes(c outcome.Counts) {
	a.Outcomes = c
	a.Requests = uint32(c.Sum(outcome.Kind.IsAnswered) + c.Sum(outcome.Kind.FailsUser))
	a.Errors = uint32(a.Failures().Total())
}

// Failures returns the failed requests that show by themselves that the application is failing. IsHung
// judges the abandoned ones. The routing table shows a lack of workers sooner, and also its end, so the
// status adds those requests only after an undeployment.
func (a *Application) Failures() (c outcome.Counts) {
	for kind := range outcome.NumKinds {
		if kind.FailsUser() && kind != outcome.Abandoned && kind != outcome.NoWorker {
			c[kind] = a.Outcomes[kind]
		}
	}
	return c
}

// IsHung reports whether the unanswered requests count as errors. Long polls look the same, so that is the
// case only if less than a tenth of the requests is served.
func (a *Application) IsHung() bool { return uint64(a.Unanswered) > 9*uint64(a.Answered) }

// Add adds the counts of another replica.
func (a *Application) Add(other *Application) {
	a.Requests += other.Requests
	a.Errors += other.Errors
	a.Unanswered += other.Unanswered
	a.Answered += other.Answered
	a.Streak += other.Streak
	a.Outcomes.Add(other.Outcomes)
	a.Workers = append(a.Workers, other.Workers...)
}
