package autotls

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/internal/textfmt"
)

const maxErrorLength = 600

// errOutdated means that another writer, such as a change of the settings, was faster.
var errOutdated = errors.New("the record has changed")

// A logError is a failure to write the Raft log.
type logError struct{ error }

func (e logError) Unwrap() error { return e.error }

// A stepError adds context that describeError keeps in front of the CA's own error.
type stepError struct {
	context string
	error
}

func (e stepError) Unwrap() error { return e.error }

// A validationError is a failed challenge. It hides the CA's problem type, which describes the
// CA's request to the host and not the request to the CA.
type validationError struct{ challenge, reason string }

func (e validationError) Error() string { return e.challenge + " validation failed: " + e.reason }

// parseProblem returns the problem document in an error response, or one that quotes the response.
func parseProblem(status int, body []byte) (problem acme.Problem) {
	if json.Unmarshal(body, &problem) != nil || problem.Type == "" {
		summary := fmt.Sprintf("the server responded with status %d (%s)", status, http.StatusText(status))
		text := cmp.Or(problem.Detail, string(body[:min(len(body), maxErrorLength)]))
		problem = acme.Problem{Detail: strings.Join(textfmt.NonEmpty(summary, strings.TrimSpace(text)), ": ")}
	}
	problem.Status = status
	return problem
}

// problemType returns the type of the CA's error response, or "" for any other error.
func problemType(err error) string {
	problem, _ := errors.AsType[acme.Problem](err)
	return problem.Type
}

// isPermanent reports whether the CA has rejected a request in a way that a retry cannot change.
func isPermanent(err error) bool {
	problem, ok := errors.AsType[acme.Problem](err)
	if !ok {
		return false
	}
	hasTransientStatus := problem.Status >= 500 || problem.Status == http.StatusTooManyRequests || problem.Status == http.StatusRequestTimeout
	hasTransientType := problem.Type == acme.ProblemTypeRateLimited || problem.Type == acme.ProblemTypeBadNonce
	return !hasTransientStatus && !hasTransientType
}

// describeError returns one line of bounded length. The CA controls much of the text.
func describeError(err error) string {
	text := err.Error()
	if step, ok := errors.AsType[stepError](err); ok {
		text = step.context + ": " + describeError(step.error)
	} else if problem, ok := errors.AsType[acme.Problem](err); ok {
		text = cmp.Or(strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace), "request to the CA failed") + ": " + problem.Detail
		for _, sub := range problem.Subproblems {
			text += "; " + sub.Detail
		}
	} else if failed, ok := errors.AsType[*url.Error](err); ok {
		text = "request to the CA failed: " + failed.Err.Error()
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			text += " (set acme.ca_file)"
		}
	}
	if text = textfmt.Plain(strings.Join(strings.Fields(text), " ")); len(text) > maxErrorLength {
		text = strings.ToValidUTF8(text[:maxErrorLength], "") + "…"
	}
	return text
}
