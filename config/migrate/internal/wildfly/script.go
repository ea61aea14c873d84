package wildfly

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/bytesconv"
)

const (
	// harmlessCommands lists the jboss-cli commands that do not affect load balancing.
	harmlessCommands = `batch run-batch connect embed-server stop-embedded-server embed-host-controller stop-embedded-host-controller
		reload shutdown exit quit echo ls pwd version read-attribute read-operation
		deploy undeploy deployment module data-source xa-data-source jms-queue jms-topic`
	adviceRunScript = "run the script in WildFly and pass the resulting XML file"
)

// runScript applies the load balancing operations of a jboss-cli script to the server tree. Other
// commands are reported without their values, which can be secret.
func (w *converter) runScript(f source.File) error {
	if w.root.line == 0 {
		w.root.position = position{f.Name, 1}
	}
	var within []addressSegment // the current address, set by cd
	skipped := false            // inside an else or catch block
	for _, l := range source.Lines(f.Text) {
		at := position{f.Name, l.Number}
		report := func(kind result.Kind, name, why string) {
			w.b.Note(&source.Directive{File: at.file, Line: at.line, Name: name}, kind, "", why)
		}
		command := source.FirstWord(l.Text)
		switch command {
		case "if", "for", "try":
			report(result.Manual, command, "the condition cannot be evaluated and was assumed to be true")
			continue
		case "else", "catch", "finally", "end-if", "end-for", "end-try", "done":
			skipped = command == "else" || command == "catch"
			report(result.Needless, command, "")
			continue
		case "cd":
			to, _, err := parseAddress(strings.TrimSpace(strings.TrimPrefix(l.Text, "cd")), within)
			if err != nil {
				return &source.Error{File: at.file, Line: at.line, Err: err}
			}
			within = to
			report(result.Needless, command, "")
			continue
		}
		switch {
		case strings.ContainsAny(l.Text[:1], "/:."), strings.Contains(command, "="): // an operation
		case source.OneOf(command, harmlessCommands) && !strings.Contains(l.Text, "--file"):
			report(result.Needless, command, "a jboss-cli command that does not change the configuration")
			continue
		default:
			report(result.Manual, command, "this command is not supported: "+adviceRunScript)
			continue
		}
		op, err := parseOperation(l.Text, within)
		if err != nil {
			return &source.Error{File: at.file, Line: at.line, Err: err}
		}
		if skipped {
			report(result.Needless, op.String(), "skipped, because the other branch of the if/else block was assumed to apply")
			continue
		}
		kind, why := w.applyOperation(op, at)
		report(kind, op.String(), why)
	}
	return nil
}

// addressSegment is one segment of a resource address, such as subsystem=undertow.
type addressSegment struct{ kind, name string }

// operation is ADDRESS:NAME(PARAMETER=VALUE,...).
type operation struct {
	address []addressSegment
	name    string
	params  []attr
}

// String returns the address and name of the operation, without its parameters.
func (o operation) String() string {
	var b strings.Builder
	for _, n := range o.address {
		b.WriteString("/" + n.kind + "=" + n.name)
	}
	return b.String() + ":" + o.name
}

func (o operation) param(name string) string {
	return first(o.params, func(p attr) bool { return p.name == name }).value
}

func parseOperation(s string, within []addressSegment) (op operation, err error) {
	op.address, s, err = parseAddress(s, within)
	if err != nil {
		return op, err
	}
	name, rest, called := strings.Cut(strings.TrimPrefix(s, ":"), "(")
	op.name = strings.TrimSpace(name)
	if !called {
		return op, nil
	}
	end := strings.LastIndexByte(rest, ')')
	if end < 0 {
		return op, errors.New("missing closing parenthesis")
	}
	for _, p := range splitTopLevel(rest[:end], ',') {
		name, value, _ := strings.Cut(p, "=")
		op.params = append(op.params, attr{name: strings.TrimSpace(name), value: unquote(value)})
	}
	return op, nil
}

// parseAddress parses a resource address. A relative address is resolved against the within
// argument. It also returns the remaining text, starting at the colon before the operation name.
func parseAddress(s string, within []addressSegment) (address []addressSegment, rest string, err error) {
	path := splitTopLevel(s, ':')[0]
	rest = s[len(path):]
	relative, here := strings.CutPrefix(path, "./")
	if here || !strings.HasPrefix(path, "/") {
		address, path = slices.Clone(within), strings.TrimPrefix(relative, ".")
	}
	for _, step := range splitTopLevel(path, '/') {
		if step = strings.TrimSpace(step); step == "" {
			continue
		}
		if step == ".." {
			address = address[:max(len(address)-1, 0)]
			continue
		}
		kind, name, ok := strings.Cut(step, "=")
		if !ok {
			return nil, "", errors.New("each segment of a resource address must have the form TYPE=NAME")
		}
		address = append(address, addressSegment{kind, unquote(name)})
	}
	return address, rest, nil
}

// splitTopLevel splits s at each occurrence of the separator byte outside quotes and brackets.
func splitTopLevel(s string, at byte) []string {
	var all []string
	var depth, from int
	quoted := false
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == at && depth == 0:
			all, from = append(all, s[from:i]), i+1
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		}
	}
	return append(all, s[from:])
}

func unquote(s string) string {
	s = bytesconv.TrimQuotes(strings.TrimSpace(s))
	return strings.NewReplacer(`\\`, `\`, `\`, "").Replace(s)
}

// applyOperation applies a management operation to the server tree, and returns the kind and note
// for its report entry.
func (w *converter) applyOperation(op operation, at position) (result.Kind, string) {
	tree, steps := w.treeOf(op.address, at)
	switch {
	case op.name == "clone", op.name == "composite", w.changesTLS(op, steps):
		return result.Manual, "this operation is not supported: " + adviceRunScript
	case len(steps) == 0, strings.HasPrefix(op.name, "read-"), op.name == "reload":
		return result.Needless, "does not change the configuration"
	case steps[0].kind == "system-property":
		w.values.given[steps[0].name] = op.param("value")
		return result.Needless, "the value was substituted where it is used"
	case steps[0] != addressSegment{"subsystem", "undertow"} && !slices.Contains([]string{"socket-binding-group", "interface", "server-group", "server-config"}, steps[0].kind):
		return result.Needless, "unrelated to load balancing"
	}
	e := w.elementAt(tree, steps, at)
	set := func(name, value string) {
		if e.name == "interface" {
			e.children = []*element{{position: at, name: name, values: w.values, attrs: []attr{{at, "value", value}}}}
			return
		}
		e.set(attr{at, name, value})
	}
	switch op.name {
	case "add":
		for _, p := range op.params {
			set(p.name, p.value)
		}
	case "write-attribute":
		set(op.param("name"), op.param("value"))
	case "undefine-attribute":
		e.attrs = slices.DeleteFunc(e.attrs, func(a attr) bool { return a.name == op.param("name") })
	case "remove":
		tree.remove(e)
	default:
		return result.Manual, "this operation is not supported: " + adviceRunScript
	}
	return result.Needless, "applied to the configuration"
}

// changesTLS reports whether an operation modifies an Elytron resource that listenerTLS reads from the XML file.
func (w *converter) changesTLS(op operation, steps []addressSegment) bool {
	if len(steps) != 2 || strings.HasPrefix(op.name, "read-") {
		return false
	}
	return source.OneOf(steps[1].kind, "server-ssl-context key-manager key-store") && w.root.named(steps[1].kind, steps[1].name) != nil
}

// treeOf returns the server, domain, profile or host to which an address refers, and the address within it.
func (w *converter) treeOf(address []addressSegment, at position) (*element, []addressSegment) {
	if len(address) == 0 {
		return w.root, nil
	}
	switch kind, isDomain := address[0].kind, w.root.name == "domain"; {
	case kind == "profile" && isDomain:
		return w.elementAt(w.root, address[:1], at), address[1:]
	case kind == "profile", kind == "host":
		return cmp.Or(w.hostConfig, w.root), address[1:]
	case kind == "subsystem" && isDomain:
		return cmp.Or(first(balancerProfiles(w.root), hasModCluster), w.root), address
	}
	return w.root, address
}

// elementAt returns the element at a resource address below e, creating it if necessary.
func (w *converter) elementAt(e *element, steps []addressSegment, at position) *element {
	for _, n := range steps {
		name, called := n.kind, n.name
		var next *element
		switch n.kind {
		case "subsystem":
			next = first(append(e.find(name), e), func(s *element) bool { return s.isSubsystem(called) })
		case "configuration": // configuration=filter corresponds to <filters>
			name, called = n.name+"s", ""
			next = e.child(name)
		case "affinity": // affinity=ranked corresponds to <ranked-affinity>
			name, called = strings.Replace(n.name, "none", "no", 1)+"-affinity", ""
			next = e.child(name)
		case "setting": // setting=access-log corresponds to <access-log>
			name, called = n.name, ""
			next = e.child(name)
		case "server-config":
			name = "server"
			next = e.named(name, called)
		case "interface", "socket-binding-group", "profile", "server-group": // search all descendants, because these elements can be inside a container element
			next = e.named(name, called)
		default:
			next = first(e.children, func(s *element) bool { return s.name == name && s.get("name") == called })
		}
		if next == nil {
			next = &element{position: at, name: name, values: w.values}
			if n.kind == "subsystem" {
				next.space = "urn:jboss:domain:" + called + ":"
			} else if called != "" {
				next.attrs = []attr{{at, "name", called}}
			}
			e.children = append(e.children, next)
		}
		e = next
	}
	return e
}

// remove deletes the given element from the descendants of e.
func (e *element) remove(old *element) {
	e.children = slices.DeleteFunc(e.children, func(c *element) bool { return c == old })
	for _, c := range e.children {
		c.remove(old)
	}
}
