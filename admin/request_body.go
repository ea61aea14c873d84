package admin

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"mime"
	"reflect"
	"strconv"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfile"
)

// jsonTypeNames has the names for error messages that differ from those of Go.
var jsonTypeNames = map[reflect.Kind]string{reflect.Float64: "number", reflect.Int: "whole number", reflect.Bool: "boolean", reflect.Slice: "list"}

// jsonKindNames names what a client has sent instead.
var jsonKindNames = map[jsontext.Kind]string{'"': "string", '0': "number", 't': "bool", 'f': "bool", '[': "array", '{': "object"}

// decodeJSON decodes a JSON object and rejects unknown and duplicate fields. An empty body counts as an empty
// object. Errors are of type InvalidRequestError.
func decodeJSON(body []byte, into any) error {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	err := json.Unmarshal(body, into, json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true))
	if err == nil {
		return nil
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if name := syntax.JSONPointer.LastToken(); errors.Is(err, jsontext.ErrDuplicateName) {
			return api.InvalidField(name, "duplicate field %q", name)
		}
		return api.InvalidField("", "the request body is not valid JSON: %v at byte %d", syntax.Err, syntax.ByteOffset)
	}
	mismatch, ok := errors.AsType[*json.SemanticError](err)
	if !ok || mismatch.JSONPointer == "" {
		return api.InvalidField("", "the request body must be a JSON object")
	}
	name := mismatch.JSONPointer.LastToken()
	if errors.Is(err, json.ErrUnknownName) {
		return api.InvalidRequestError{Field: name, Err: endpoint.WithCode(fmt.Errorf("unknown field %q", name), endpoint.UnknownField)}
	}
	if _, err := strconv.Atoi(name); err == nil { // an item of a list
		name = mismatch.JSONPointer.Parent().LastToken()
	}
	expected := cmp.Or(jsonTypeNames[mismatch.GoType.Kind()], mismatch.GoType.String())
	return api.InvalidField(name, "field %q must be a %s, got %s", name, expected, jsonKindNames[mismatch.JSONKind])
}

// changeSettings passes a YAML or JSON body on as UTF-8 without a byte order mark. A body that is declared as JSON
// must be valid JSON.
func changeSettings(c *call, q *api.SettingsRequest) (api.Settings, error) {
	q.Configuration = textfile.Decode(q.Configuration)
	mediaType, _, _ := mime.ParseMediaType(c.request.Header.Get("Content-Type"))
	if mediaType == "application/json" {
		if err := decodeJSON(q.Configuration, new(jsontext.Value)); err != nil {
			return api.Settings{}, err
		}
	}
	return c.control.ChangeSettings(q)
}
