package admin

import (
	"encoding/json"
	"net/http"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// unavailableAs returns the response for err, with the given summary if its status is 503. It
// returns nil if err is nil.
func unavailableAs(summary string, err error) error {
	if err == nil {
		return nil
	}
	response := api.ErrorResponse(err)
	if response.Code.Status() == http.StatusServiceUnavailable {
		response.Summary = summary
	}
	return response
}

// changeError returns the response for the error of a change, or nil.
func changeError(err error) error { return unavailableAs("not agreed", err) }

// historyError returns the response for the error of a query against the history, or nil.
func historyError(err error) error { return unavailableAs("history not readable", err) }

// notChanged returns the response for a failed change of replicas, addresses or certificates.
func notChanged(err error) *endpoint.Error {
	response := api.ErrorResponse(err)
	response.Summary = "not changed"
	return response
}

// localFailure returns the response for the error of a local operation, or nil. It is a refusal,
// because the cause is in the replica's files or state, not in the request.
func localFailure(summary string, err error) error {
	if err == nil {
		return nil
	}
	return &endpoint.Error{Code: endpoint.Refused, Summary: summary, Detail: err.Error()}
}

func writeError(w http.ResponseWriter, err error) {
	response := api.ErrorResponse(err)
	writeJSON(w, response.Code.Status(), response)
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff") // prevents other sites from loading it as a script
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.Encode(body) // fails only if the client has disconnected
}
