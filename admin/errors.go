package admin

import (
	"encoding/json"
	"net/http"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// localFailure returns the response for the error of a local operation, or nil. It is a refusal,
// because the cause is in the replica's files or state, not in the request.
func localFailure(summary string, err error) error {
	if err == nil {
		return nil
	}
	return &endpoint.Error{Code: endpoint.Refused, Summary: summary, Detail: err.Error()}
}

// WriteError responds with the JSON form of an error.
func WriteError(w http.ResponseWriter, err error) {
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
