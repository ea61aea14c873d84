package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"reflect"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfile"
)

// jsonTypeNames has the names for error messages that differ from those of Go.
var jsonTypeNames = map[reflect.Kind]string{reflect.Float64: "number", reflect.Int: "whole number", reflect.Bool: "boolean", reflect.Slice: "list"}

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
			return api.InvalidRequestError{Err: errors.New("the request body must be a JSON object")}
		}
		expected := cmp.Or(jsonTypeNames[mismatch.Type.Kind()], mismatch.Type.String())
		name := mismatch.Field[strings.LastIndex(mismatch.Field, ".")+1:] // without the names of embedded structs
		return api.InvalidField(name, "field %q must be a %s, got %s", name, expected, mismatch.Value)
	}
	if quoted, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok { // encoding/json has no type for this error
		name, _ := strconv.Unquote(quoted)
		return api.InvalidRequestError{Field: name, Err: fmt.Errorf("unknown field %q", name)}
	}
	return api.InvalidRequestError{Err: err}
}

// maxFields is far more than the top-level fields of any request.
const maxFields = 1000

// checkJSON returns an InvalidRequestError unless the body is exactly one JSON value without
// duplicate top-level fields. Like encoding/json, it ignores the case of field names.
func checkJSON(body []byte) error {
	var value json.RawMessage
	if err := json.Unmarshal(body, &value); err != nil {
		return api.InvalidRequestError{Err: fmt.Errorf("the request body is not valid JSON: %w", err)}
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
			return api.InvalidRequestError{Field: name, Err: fmt.Errorf("duplicate field %q", name)}
		}
		seen[folded] = true
		if len(seen) > maxFields {
			return api.InvalidRequestError{Err: fmt.Errorf("the request body has more than %d fields: check that it is the right one", maxFields)}
		}
	}
	return nil
}

// checkConfiguration returns a YAML or JSON request body as UTF-8 without a byte order mark. A body
// that is declared as JSON must be valid JSON.
func checkConfiguration(body []byte, contentType string) ([]byte, error) {
	body = textfile.Decode(body)
	mediaType, _, _ := mime.ParseMediaType(contentType)
	if mediaType == "application/json" || json.Valid(body) {
		return body, checkJSON(body)
	}
	return body, nil
}
