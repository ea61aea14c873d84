package manager

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/managerview"
	"github.com/quorate/quorate/internal/textfmt"
)

// managerError is a rejected command, expressed as an MCMP error type and message.
type managerError struct {
	kind string // SYNTAX or MEM
	mess string // message without the type prefix
}

func (f *managerError) Error() string { return f.kind + ": " + textfmt.HeaderValue(f.mess) }

func syntaxError(format string, args ...any) *managerError {
	return &managerError{"SYNTAX", fmt.Sprintf(format, args...)}
}
func memError(format string, args ...any) *managerError {
	return &managerError{"MEM", fmt.Sprintf(format, args...)}
}

// roleFor returns the role that a command requires.
func roleFor(command string) string {
	if command == "REMOVE-APP" {
		return "admin"
	}
	return "drain"
}

// execute proposes the commands that the query requests.
//
// They count as operator commands (docs/decisions/0008-operators-intent.md): DISABLE drains, STOP
// holds and ENABLE releases, and the worker's own messages cannot override them. REMOVE removes a
// worker, which re-registers if it is still running.
func (m *manager) execute(ctx context.Context, by control.Caller, q parameters) *managerError {
	if !m.AllowCmd {
		return syntaxError("%s is not allowed: admin.manager.allow_cmd is false", q.command())
	}
	call, err := m.Control.Begin(ctx, by, endpoint.Spec{Method: http.MethodPost})
	if err != nil {
		return memError("%v", err)
	}
	commands, refused := planCommands(call.State(), q)
	if refused != nil {
		return refused
	}
	if _, err := call.Commit("manager page", commands...); err != nil {
		return memError("%v", err)
	}
	return nil
}

// operations maps the commands of the manager page to their operations.
var operations = map[string]fsm.Op{
	"ENABLE-APP":  fsm.OpRelease,
	"DISABLE-APP": fsm.OpDrain,
	"STOP-APP":    fsm.OpHold,
	"REMOVE-APP":  fsm.OpDrop,
}

// planCommands translates a query into commands. It has no side effects.
func planCommands(st *fsm.State, q parameters) ([]fsm.Command, *managerError) {
	op, ok := operations[q.command()]
	if !ok {
		return nil, syntaxError("Command %q is not supported", q.command())
	}
	switch strings.ToUpper(q["range"]) {
	case "NODE":
		n, refused := queriedNode(st, q)
		if refused != nil {
			return nil, refused
		}
		return control.WorkerCommands(st, n.Route, op), nil
	case "DOMAIN":
		return domainCommands(st, q, op)
	}
	return contextCommands(st, q, op)
}

// queriedNode returns the node that the JVMRoute parameter specifies.
func queriedNode(st *fsm.State, q parameters) (*fsm.Node, *managerError) {
	r := q["jvmroute"]
	switch {
	case r == "":
		return nil, syntaxError("JVMRoute can't be empty")
	case len(r) > fsm.MaxRoute:
		return nil, syntaxError("JVMRoute field too big")
	}
	if n := st.Node(fsm.JVMRoute(r)); n != nil && n.Removed == 0 {
		return n, nil
	}
	return nil, memError("Can't read node with %q JVMRoute", r)
}

// domainCommands returns the commands for every node of an LBGroup. An empty name selects the nodes
// without an LBGroup.
func domainCommands(st *fsm.State, q parameters, op fsm.Op) ([]fsm.Command, *managerError) {
	name, given := q["domain"]
	switch {
	case !given:
		return nil, syntaxError("Mandatory field(s) missing in message: Domain")
	case len(name) > fsm.MaxDomain:
		return nil, syntaxError("LBGroup field too big")
	}
	var out []fsm.Command
	for _, n := range st.Nodes() {
		if n.Removed == 0 && n.Config.Domain == name {
			out = append(out, control.WorkerCommands(st, n.Route, op)...)
		}
	}
	if out == nil {
		return nil, memError("Can't read node with %q LBGroup", name)
	}
	return out, nil
}

// contextCommands returns the commands for contexts of one virtual host.
func contextCommands(st *fsm.State, q parameters, op fsm.Op) ([]fsm.Command, *managerError) {
	n, refused := queriedNode(st, q)
	if refused != nil {
		return nil, refused
	}
	aliases, paths := q.splitList("alias"), q.splitList("context")
	switch {
	case len(aliases) == 0 && len(paths) == 0:
		return nil, syntaxError("No Context and Alias in APP command")
	case len(aliases) == 0:
		return nil, syntaxError("Context without Alias")
	case len(paths) == 0:
		return nil, syntaxError("Alias without Context")
	}
	var out []fsm.Command
	hosts := managerview.Hosts(n)
	for _, p := range paths {
		path := fsm.Path(p)
		h, uses := findUses(n, hosts, aliases, path)
		switch {
		case h == nil:
			return nil, memError("Can't read context %q of host alias %q of node %q", p, aliases[0], n.Route)
		case op == fsm.OpDrop:
			out = append(out, fsm.Command{Op: fsm.OpRemove, Route: n.Route, Aliases: []string{h.Aliases[0]}, Contexts: []fsm.Path{path}})
			continue
		case op == fsm.OpRelease && len(uses) == 0:
			return nil, memError("Can't enable context %q: no site routes to it; add one to shared.sites", p)
		}
		for _, use := range uses {
			if op == fsm.OpRelease {
				if refused := checkCanEnable(st, n, use); refused != nil {
					return nil, refused
				}
			}
			alias := holdAlias(st.Intent(n.Route), use.VHost, path)
			out = append(out, fsm.Command{Op: op, Route: n.Route, Alias: alias, Context: path})
		}
	}
	return out, nil
}

// findUses returns the virtual host that has the context at path p, or nil, and the uses of that context.
// A registered alias selects all sites that the context serves. Any other host of a site selects only that site.
func findUses(n *fsm.Node, hosts []managerview.Host, aliases []string, p fsm.Path) (*fsm.VHost, []managerview.Use) {
	registered, _ := findContext(n.AsRegistered(), aliases, p)
	if registered == nil {
		site, c := findContext(n, aliases, p)
		return site, []managerview.Use{{VHost: site, Context: c}}
	}
	for _, h := range hosts {
		for _, c := range h.Contexts {
			if h.Registered.ID == registered.ID && c.Path == p {
				return registered, c.Uses
			}
		}
	}
	return registered, nil
}

// findContext returns the context at path p and its virtual host, using the first alias that has
// such a context.
func findContext(n *fsm.Node, aliases []string, p fsm.Path) (*fsm.VHost, *fsm.Context) {
	for _, a := range aliases {
		for i := range n.VHosts {
			h := &n.VHosts[i]
			at := slices.IndexFunc(h.Contexts, func(c fsm.Context) bool { return c.Path == p })
			if at >= 0 && vhostHasAlias(h, a) {
				return h, &h.Contexts[at]
			}
		}
	}
	return nil, nil
}

func vhostHasAlias(h *fsm.VHost, alias string) bool {
	return slices.ContainsFunc(h.Aliases, func(a string) bool { return fsm.Lower(a) == fsm.Lower(alias) })
}

// holdAlias returns the alias under which an operator has already drained or held a context, or
// else the virtual host's first alias. Holds under two aliases would both apply, so a new hold must
// reuse the alias to replace the old one.
func holdAlias(i *fsm.Intent, h *fsm.VHost, p fsm.Path) string {
	if i != nil {
		for _, c := range i.Contexts {
			if c.Path == p && vhostHasAlias(h, c.Alias) {
				return c.Alias
			}
		}
	}
	return h.Aliases[0]
}

// checkCanEnable returns an error if releasing the context would not make it ENABLED, because a
// broader hold applies or the worker itself has disabled it.
func checkCanEnable(st *fsm.State, n *fsm.Node, use managerview.Use) *managerError {
	c := use.Context
	for _, h := range st.AppHolds() {
		isOfThisHost := h.Alias == "" || vhostHasAlias(use.VHost, h.Alias)
		if h.Path == c.Path && (isOfThisHost || h.Hold == c.Hold) {
			return memError("Can't enable context %q on one node: it was %s on all workers by %s; to release it, run: %s", c.Path, describeHold(h.Hold.Mode), h.Hold.By,
				textfmt.Command("quorate", "release").Flag("--context", h.Alias+string(h.Path)))
		}
	}
	switch {
	case c.Hold.Mode != fsm.HoldNone:
		return nil
	case n.Hold.Mode != fsm.HoldNone:
		return memError("Can't enable context %q individually: the entire node %q was %s by %s; use Enable Contexts on the node", c.Path, n.Route, describeHold(n.Hold.Mode), n.Hold.By)
	case c.Status != fsm.Enabled:
		return memError("Can't enable context %q: worker %q reports it as %s", c.Path, n.Route, c.Status)
	}
	return nil
}

func describeHold(m fsm.HoldMode) string {
	if m == fsm.HoldAll {
		return "put on hold"
	}
	return "set to drain"
}
