package apidoc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/base/endpoint"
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

// Reference returns the sections of the manual that list and describe the endpoints and their types.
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
	page.WriteString("\n## Types\n\nA list or a map in a response can be `null` if it is empty. A field marked \"optional\" is omitted if it is empty.\n")
	for _, o := range api.objects {
		fmt.Fprintf(&page, "\n### %s\n", o.heading())
		writeProperties(&page, "Field", o.properties, o.inRequest)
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
		fmt.Fprintf(page, "* Body: %s.%s\n", op.jsonBody.link(), limit)
	}
	if op.rawBody != nil {
		fmt.Fprintf(page, "* Body (`%s`): %s.%s\n", strings.ReplaceAll(op.rawBody.Name, ",", "` or `"), op.rawBody.text, limit)
	}
	fmt.Fprintf(page, "* Response: %s.\n", api.describeResponse(op))
	writeProperties(page, "Parameter", op.parameters, true)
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
		text = "`" + op.MediaType + "`, with one " + op.result.link() + " for each event"
	case op.MediaType != "":
		text = "`" + op.MediaType + "`"
	case op.result != nil:
		text = op.result.link()
	}
	if op.Unavailable != nil {
		text += ", or " + api.objectFor(reflect.TypeOf(op.Unavailable), false).link() + " with status 503"
	}
	return text
}

func writeProperties(page *strings.Builder, title string, properties []property, inRequest bool) {
	if len(properties) == 0 {
		return
	}
	fmt.Fprintf(page, "\n| %s | Type | Description |\n|---|---|---|\n", title)
	for _, p := range properties {
		fmt.Fprintf(page, "| `%s` | %s | %s |\n", p.Name, p.describeType(inRequest), strings.ReplaceAll(p.text, "|", `\|`))
	}
}

func (p property) describeType(inRequest bool) string {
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
	case inRequest && p.required:
		text += ", required"
	case !inRequest && !p.required:
		text += ", optional"
	case p.shape.nullable && p.shape.element == nil:
		text += " or null"
	}
	return text
}

func (s shape) String() string {
	switch {
	case s.object != nil:
		return s.object.link()
	case s.kind == "array":
		return "list of " + s.element.String()
	case s.element != nil:
		return "map of " + s.element.String()
	case s.format == "date-time":
		return "time"
	}
	return s.kind
}

// heading differs from the plain name, so that its anchor cannot be that of another section.
func (o *object) heading() string { return o.name + " object" }

func (o *object) link() string { return "[" + o.name + "](#" + anchor(o.heading()) + ")" }

var notInAnchor = regexp.MustCompile(`[^a-z0-9_ -]`)

// anchor returns the fragment identifier that GitHub gives a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
