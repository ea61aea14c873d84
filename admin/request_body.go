package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"
)

// readBody reads the request body, whose size the router limits. On failure it writes the error
// response.
func readBody(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		writeBadRequest(w, err)
	}
	return body, err == nil
}

// decodeBody decodes a JSON request body into a struct. If the body is invalid, it writes the error
// response and returns false.
func decodeBody(w http.ResponseWriter, r *http.Request, into any) bool {
	body, ok := readBody(w, r)
	if !ok {
		return false
	}
	err := decodeJSON(body, into)
	if err != nil {
		writeBadRequest(w, err)
	}
	return err == nil
}

// decodeJSON decodes a JSON object and rejects unknown fields. An empty body counts as an empty
// object. Errors are of type InvalidRequestError.
func decodeJSON(body []byte, into any) error {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	if err := checkJSON(body); err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(into)
	if err == nil {
		return nil
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if mismatch.Field == "" {
			return InvalidRequestError{Err: errors.New("the request body must be a JSON object")}
		}
		expected := mismatch.Type.String()
		if expected == "float64" {
			expected = "number"
		}
		return InvalidRequestError{Field: mismatch.Field, Err: fmt.Errorf("field %q must be a %s, got %s", mismatch.Field, expected, mismatch.Value)}
	}
	if quoted, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok { // encoding/json has no type for this error
		name, _ := strconv.Unquote(quoted)
		return InvalidRequestError{Field: name, Err: fmt.Errorf("unknown field %q", name)}
	}
	return InvalidRequestError{Err: err}
}

// checkJSON returns an InvalidRequestError unless the body is exactly one JSON value without
// duplicate top-level fields. Like encoding/json, it ignores the case of field names.
func checkJSON(body []byte) error {
	var value json.RawMessage
	if err := json.Unmarshal(body, &value); err != nil {
		return InvalidRequestError{Err: fmt.Errorf("the request body is not valid JSON: %w", err)}
	}
	decoder := json.NewDecoder(bytes.NewReader(body)) // decoding errors are ignored below, because the body is known to be valid JSON
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return nil
	}
	for seen := map[string]bool{}; decoder.More(); _ = decoder.Decode(&value) {
		token, _ := decoder.Token()
		name, _ := token.(string)
		folded := strings.ToLower(strings.ToUpper(name))
		if seen[folded] {
			return InvalidRequestError{Field: name, Err: fmt.Errorf("duplicate field %q", name)}
		}
		seen[folded] = true
	}
	return nil
}

// readConfiguration reads a YAML or JSON request body. A body that is declared as JSON must be
// valid JSON. If the body is invalid, it writes the error response.
func readConfiguration(w http.ResponseWriter, r *http.Request) (body []byte, ok bool) {
	if body, ok = readBody(w, r); !ok {
		return nil, false
	}
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); mediaType == "application/json" || json.Valid(body) {
		if err := checkJSON(body); err != nil {
			writeBadRequest(w, err)
			return nil, false
		}
	}
	return body, true
}

// writeBadRequest responds with status 400. If err is an InvalidRequestError, the response includes
// the invalid field.
func writeBadRequest(w http.ResponseWriter, err error) {
	wrong, _ := errors.AsType[InvalidRequestError](err)
	detail := err.Error()
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		limit := fmt.Sprintf("%d KiB", tooLarge.Limit>>10)
		if tooLarge.Limit%(1<<20) == 0 {
			limit = fmt.Sprintf("%d MiB", tooLarge.Limit>>20)
		}
		detail = "the request body exceeds this endpoint's limit of " + limit
	}
	writeFieldError(w, http.StatusBadRequest, "bad request", detail, wrong.Field)
}
