package apidoc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/endpoint"
)

// ErrorCodes returns the table of error codes.
func ErrorCodes() string {
	var page strings.Builder
	page.WriteString("| Status | `code` | Meaning |\n|---|---|---|\n")
	for _, k := range endpoint.Kinds {
		fmt.Fprintf(&page, "| %d | `%s` | %s |\n", k.Status, k.Code, k.Meaning)
	}
	return page.String()
}

// Reference returns the sections of the manual that list and describe the endpoints. It names
// their JSON bodies by the schemas of the OpenAPI description.
func (api *API) Reference() string {
	var page strings.Builder
	page.WriteString("## Endpoints\n\n| Endpoint | Role | Description |\n|---|---|---|\n")
	for _, op := range api.operations {
		fmt.Fprintf(&page, "| [`%s`](#%s) | %s | %s |\n", op.Pattern(), anchor(op.Pattern()), op.Role, withoutLinks(op.summary))
	}
	for i, op := range api.operations {
		if i == 0 || op.group != api.operations[i-1].group {
			fmt.Fprintf(&page, "\n## %s endpoints\n", op.group)
		}
		api.writeOperation(&page, op)
	}
	return page.String()
}

func (api *API) writeOperation(page *strings.Builder, op *operation) {
	fmt.Fprintf(page, "\n### %s\n\n%s.\n", op.Pattern(), op.summary)
	if op.details != "" {
		fmt.Fprintf(page, "\n%s\n", op.details)
	}
	fmt.Fprintf(page, "\n* %s\n", op.access())
	limit := ""
	if op.MaxBody > 0 {
		limit = " At most " + endpoint.FormatLimit(op.MaxBody) + "."
	}
	if op.jsonBody != nil {
		fmt.Fprintf(page, "* Body: %s.%s\n", op.jsonBody.schemaName(), limit)
	}
	if op.rawBody != nil {
		fmt.Fprintf(page, "* Body (`%s`): %s.%s\n", strings.ReplaceAll(op.rawBody.Name, ",", "` or `"), op.rawBody.text, limit)
	}
	fmt.Fprintf(page, "* Response: %s.\n", api.describeResponse(op))
	writeParameters(page, op.parameters)
}

// access returns the sentences about what an operation requires.
func (op *operation) access() string {
	if op.Role == publicRole {
		return "No token is needed."
	}
	text := "Role: `" + op.Role + "`."
	if op.DryRunRole != "" && op.DryRunRole != op.Role {
		text = "Role: `" + op.Role + "`, or `" + op.DryRunRole + "` for a dry run."
	}
	if op.AdmitsDeploy {
		text += " The `deploy` role can call it for its own balancer."
	}
	if op.Local {
		text += " The change is local, so it needs no quorum."
	}
	return text
}

func (api *API) describeResponse(op *operation) string {
	text := "an empty object"
	switch {
	case op.MediaType != "" && op.result != nil:
		text = "`" + op.MediaType + "`, with one " + op.result.schemaName() + " for each event"
	case op.MediaType != "":
		text = "`" + op.MediaType + "`"
	case op.result != nil:
		text = op.result.schemaName()
	}
	if op.Unavailable != nil {
		text += ", or " + api.objectFor(reflect.TypeOf(op.Unavailable), false).schemaName() + " with status 503"
	}
	return text
}

func writeParameters(page *strings.Builder, parameters []property) {
	if len(parameters) == 0 {
		return
	}
	page.WriteString("\n| Parameter | Type | Description |\n|---|---|---|\n")
	for _, p := range parameters {
		fmt.Fprintf(page, "| `%s` | %s | %s |\n", p.Name, p.describeType(), strings.ReplaceAll(p.text, "|", `\|`))
	}
}

// describeType returns the type of a parameter, with its place or whether it is required.
func (p property) describeType() string {
	text := p.shape.String()
	if values := p.Enum(); values != nil {
		text = "`" + strings.Join(values, "` or `") + "`"
	}
	if p.In == endpoint.InQuery && p.shape.kind == "integer" {
		least, most := p.Range()
		text = fmt.Sprintf("%d to %d", least, most)
	}
	switch {
	case p.In == endpoint.InPath || p.In == endpoint.InHeader:
		text += ", in the " + string(p.In)
	case p.In == endpoint.InQuery && p.shape.element != nil:
		text = p.shape.element.String() + ", repeatable"
	case p.required:
		text += ", required"
	}
	return text
}

func (s shape) String() string {
	if s.format == "date-time" {
		return "time"
	}
	return s.kind
}

// schemaName returns the name of the object's schema in the OpenAPI description, as a code span.
func (o *object) schemaName() string { return "`" + o.name + "`" }

var notInAnchor = regexp.MustCompile(`[^a-z0-9_ -]`)

// anchor returns the fragment identifier that GitHub gives a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
