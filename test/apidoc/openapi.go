package apidoc

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/endpoint"
)

// node is a JSON object of the description.
type node = map[string]any

// publicRole is the role of an endpoint that needs no token.
const publicRole = "none"

// OpenAPI returns the OpenAPI 3.1 description as indented JSON.
func (api *API) OpenAPI() (string, error) {
	paths, schemas := map[string]node{}, node{}
	var tags []node
	for i, op := range api.operations {
		if paths[op.Path] == nil {
			paths[op.Path] = node{}
		}
		paths[op.Path][strings.ToLower(op.Method)] = api.describeOperation(op)
		if i == 0 || op.group != api.operations[i-1].group {
			tags = append(tags, node{"name": op.group})
		}
	}
	for _, o := range api.objects {
		schemas[o.name] = o.schema()
	}
	document := node{
		"openapi": "3.1.0",
		"info": node{"title": "quorate admin API", "version": "v1",
			"description": "Timestamps are RFC 3339 in UTC, and durations are in seconds. A point in time is a Raft log index, a time or `now`. " +
				"\"This replica\" is the one that handles the request. New fields and error codes can be added."},
		"servers": []node{{"url": "/", "description": "The admin port of any replica, by default http://127.0.0.1:7302"}},
		"tags":    tags,
		"paths":   paths,
		"components": node{
			"schemas":   schemas,
			"responses": errorResponses(),
			"securitySchemes": node{"token": node{"type": "http", "scheme": "bearer",
				"description": "Required if the replica has `admin.tokens_file`. `x-quorate-role` gives the role that an operation needs, and `x-quorate-deploy` marks the changes that the `deploy` role can make in its own balancer."}},
		},
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(document)
	return text.String(), err
}

func (api *API) describeOperation(op *operation) node {
	out := node{
		"operationId":    strings.ToLower(op.Name[:1]) + op.Name[1:],
		"tags":           []string{op.group},
		"summary":        withoutLinks(op.summary),
		"description":    withoutLinks(strings.TrimSpace(op.details + "\n\n" + op.access())),
		"responses":      api.responses(op),
		"x-quorate-role": op.Role,
		"security":       []node{},
	}
	if op.Role != publicRole {
		out["security"] = []node{{"token": []string{}}, {}} // the second alternative is a replica without tokens
	}
	var parameters []node
	for _, p := range op.parameters {
		parameters = append(parameters, node{"name": p.Name, "in": p.In, "required": p.required, "description": withoutLinks(p.text), "schema": p.schema()})
	}
	if op.Changes() {
		out["x-quorate-local"] = op.Local
		out["x-quorate-deploy"] = op.AdmitsDeploy
		parameters = append(parameters, node{"name": "X-Quorate-Request", "in": "header", "required": false,
			"description": "Must be 1 unless the request has a bearer token", "schema": node{"type": "string", "default": "1"}})
	}
	if parameters != nil {
		out["parameters"] = parameters
	}
	if body := api.requestBody(op); body != nil {
		out["requestBody"] = body
	}
	return out
}

func (api *API) requestBody(op *operation) node {
	if o := op.jsonBody; o != nil {
		required := slices.ContainsFunc(o.properties, func(p property) bool { return p.required })
		return node{"required": required, "content": content("application/json", o.reference())}
	}
	if op.rawBody == nil {
		return nil
	}
	types := node{}
	for mediaType := range strings.SplitSeq(op.rawBody.Name, ",") {
		types[mediaType] = node{"schema": opaqueSchema(mediaType)}
	}
	if schema := api.source.BodySchemas[op.Name]; schema != nil {
		types["application/json"] = node{"schema": schema}
	}
	return node{"required": op.rawBody.required, "description": withoutLinks(op.rawBody.text), "content": types}
}

// opaqueSchema returns the schema of a body that has no Go type.
func opaqueSchema(mediaType string) node {
	switch {
	case mediaType == "application/json":
		return node{"type": "object"}
	case strings.HasPrefix(mediaType, "text/"):
		return node{"type": "string"}
	}
	return node{"type": "string", "format": "binary"}
}

// streamSchema returns the schema of server-sent events. OpenAPI 3.1 does not define whether it applies
// to the text of the whole stream or to each parsed event, and tools differ, so it describes both.
func streamSchema(data *object) node {
	event := node{"type": "object", "required": []string{"data"}, "properties": node{
		"id":   node{"type": "string"},
		"data": node{"type": "string", "contentMediaType": "application/json", "contentSchema": data.reference()},
	}}
	return node{"oneOf": []node{{"type": "string"}, event}}
}

func content(mediaType string, schema node) node { return node{mediaType: node{"schema": schema}} }

func (api *API) responses(op *operation) node {
	success := node{"description": "OK", "content": content("application/json", node{"type": "object"})}
	switch {
	case op.MediaType != "" && op.result != nil:
		success["description"] = "The data of each event is JSON with the schema " + op.result.name
		success["content"] = content(op.MediaType, streamSchema(op.result))
	case op.MediaType != "":
		success["content"] = content(op.MediaType, opaqueSchema(op.MediaType))
	case op.result != nil:
		success["content"] = content("application/json", op.result.reference())
	}
	all := node{"200": success}
	for _, status := range op.errorStatuses() {
		all[strconv.Itoa(status)] = node{"$ref": "#/components/responses/" + responseName(status)}
	}
	if op.Unavailable != nil {
		body := api.objectFor(reflect.TypeOf(op.Unavailable), false)
		all["503"] = node{"description": "The check has failed", "content": content("application/json", body.reference())}
	}
	return all
}

func (op *operation) errorStatuses() []int {
	if op.Role == publicRole {
		return []int{http.StatusForbidden}
	}
	statuses := []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMisdirectedRequest, http.StatusServiceUnavailable}
	if op.Changes() || op.Exclusive {
		statuses = append(statuses, http.StatusConflict)
	}
	return statuses
}

func responseName(status int) string { return strings.ReplaceAll(http.StatusText(status), " ", "") }

// errorResponses returns one response for each status, which lists its codes.
func errorResponses() node {
	codes := map[int][]string{}
	for _, k := range endpoint.Kinds {
		codes[k.Status] = append(codes[k.Status], "* `"+string(k.Code)+"`: "+k.Meaning)
	}
	delete(codes, http.StatusMethodNotAllowed) // the response to something that is not an operation
	all := node{}
	for status, lines := range codes {
		all[responseName(status)] = node{"description": withoutLinks(strings.Join(lines, "\n")),
			"content": content("application/json", node{"$ref": "#/components/schemas/Error"})}
	}
	return all
}

func (o *object) reference() node { return node{"$ref": "#/components/schemas/" + o.name} }

func (o *object) schema() node {
	properties := node{}
	var required []string
	for _, p := range o.properties {
		schema := p.schema()
		schema["description"] = withoutLinks(p.text)
		properties[p.Name] = schema
		if p.required {
			required = append(required, p.Name)
		}
	}
	out := node{"type": "object", "properties": properties}
	if required != nil {
		out["required"] = required
	}
	if o.inRequest {
		out["additionalProperties"] = false
	}
	return out
}

func (p property) schema() node {
	out := p.shape.schema()
	if values := p.Enum(); values != nil {
		out["enum"] = values
	}
	if p.In == endpoint.InQuery && p.shape.kind == "integer" {
		out["minimum"], out["maximum"] = p.Range()
	}
	if p.In == endpoint.InPath {
		out["minLength"] = 1
	}
	return out
}

func (s shape) schema() node {
	if s.object != nil && s.nullable {
		return node{"oneOf": []node{s.object.reference(), {"type": "null"}}}
	}
	if s.object != nil {
		return s.object.reference()
	}
	out := node{"type": s.kind}
	if s.nullable {
		out["type"] = []string{s.kind, "null"}
	}
	if s.format != "" {
		out["format"] = s.format
	}
	switch {
	case s.kind == "array":
		out["items"] = s.element.schema()
	case s.element != nil:
		out["additionalProperties"] = s.element.schema()
	}
	return out
}

var markdownLink = regexp.MustCompile(`\[([^\[\]]+)\]\([^()]+\)`)

// withoutLinks replaces each link by its text, because the links are relative to the manual.
func withoutLinks(text string) string { return markdownLink.ReplaceAllString(text, "$1") }
