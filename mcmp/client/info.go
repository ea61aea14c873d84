package client

import (
	"fmt"
	"slices"
	"strings"
)

// Status is the state of a context in an INFO reply.
type Status string

const (
	Enabled  Status = "ENABLED"
	Disabled Status = "DISABLED"
	Stopped  Status = "STOPPED"
)

// Info is a parsed INFO reply. It preserves the order of the lines.
type Info struct {
	Nodes []InfoNode
}

// InfoNode is one node of an INFO reply.
type InfoNode struct {
	ID     string
	Name   string // the JVMRoute
	Fields []InfoField
	VHosts []InfoVHost
}

// InfoField is one "Key: value" entry of a Node line, other than the first Name.
type InfoField struct {
	Key, Value string
}

// InfoVHost is a virtual host: a set of aliases that share contexts.
type InfoVHost struct {
	ID       string
	Aliases  []string // without duplicates
	Contexts []InfoContext
}

// InfoContext is one context. Paths are unique within a virtual host.
type InfoContext struct {
	Path   string
	Status Status
}

// Node returns the node with the given route, or the last such node if there are several.
func (i Info) Node(route string) (InfoNode, bool) {
	for _, n := range slices.Backward(i.Nodes) {
		if n.Name == route {
			return n, true
		}
	}
	return InfoNode{}, false
}

// Field returns the value of a field such as Host, Port or Load, or "" if it is absent.
func (n InfoNode) Field(key string) string {
	for _, f := range n.Fields {
		if f.Key == key {
			return f.Value
		}
	}
	return ""
}

// Status returns the state of a context in the first virtual host with the given alias, or "" if it
// is not found.
func (n InfoNode) Status(alias, path string) Status {
	for _, v := range n.VHosts {
		if slices.Contains(v.Aliases, alias) {
			return v.contextStatus(path)
		}
	}
	return ""
}

func (v InfoVHost) contextStatus(path string) Status {
	for _, c := range v.Contexts {
		if c.Path == path {
			return c.Status
		}
	}
	return ""
}

// String formats i as the body of an INFO reply. Rows are numbered separately in each section.
func (i Info) String() string {
	var nodes, vhosts, contexts strings.Builder
	vrow, crow := 0, 0
	for _, n := range i.Nodes {
		fmt.Fprintf(&nodes, "Node: [%s],Name: %s", n.ID, n.Name)
		for _, f := range n.Fields {
			fmt.Fprintf(&nodes, ",%s: %s", f.Key, f.Value)
		}
		nodes.WriteByte('\n')
		for _, v := range n.VHosts {
			for _, a := range v.Aliases {
				fmt.Fprintf(&vhosts, "Vhost: [%s:%s:%d], Alias: %s\n", n.ID, v.ID, vrow, a)
				vrow++
			}
			for _, c := range v.Contexts {
				fmt.Fprintf(&contexts, "Context: [%s:%s:%d], Context: %s, Status: %s\n", n.ID, v.ID, crow, c.Path, c.Status)
				crow++
			}
		}
	}
	return nodes.String() + vhosts.String() + contexts.String()
}

// ParseInfo parses an INFO reply as strictly as the Java client, which discards the whole reply at
// the first error. A real worker can therefore never register with a load balancer whose reply
// fails here. Unknown lines are skipped, and an error quotes the offending line.
func ParseInfo(text string) (Info, error) {
	var info Info
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		var err error
		switch {
		case strings.HasPrefix(line, "Node:"):
			err = info.addNode(line)
		case strings.HasPrefix(line, "Vhost:"):
			err = info.addAlias(line)
		case strings.HasPrefix(line, "Context:"):
			err = info.addContext(line)
		}
		if err != nil {
			return Info{}, fmt.Errorf("INFO line %q: %w", line, err)
		}
	}
	return info, nil
}

func (i *Info) addNode(line string) error {
	entries := javaSplit(line, ",")
	ids, err := infoIDs(entries[0])
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return fmt.Errorf("no id")
	}
	n := InfoNode{ID: ids[0]}
	named := false
	for _, entry := range entries[1:] {
		key, value, ok := infoEntry(entry)
		switch {
		case !ok && !named:
			return fmt.Errorf("no colon in %q", entry)
		case !ok: // after Name, the Java client tolerates an entry without a colon
		case key == "Name" && !named:
			n.Name, named = value, true
		default:
			n.Fields = append(n.Fields, InfoField{key, value})
		}
	}
	if !named {
		return fmt.Errorf("no Name")
	}
	// A second line with the same ID replaces the node.
	if old := slices.IndexFunc(i.Nodes, func(o InfoNode) bool { return o.ID == n.ID }); old >= 0 {
		i.Nodes[old] = n
	} else {
		i.Nodes = append(i.Nodes, n)
	}
	return nil
}

func (i *Info) addAlias(line string) error {
	node, id, fields, err := i.parseRow(line)
	if err != nil {
		return err
	}
	alias, ok := fields["Alias"]
	if !ok {
		return fmt.Errorf("no Alias")
	}
	v := node.findVHost(id)
	if v == nil {
		node.VHosts = append(node.VHosts, InfoVHost{ID: id})
		v = &node.VHosts[len(node.VHosts)-1]
	}
	if !slices.Contains(v.Aliases, alias) {
		v.Aliases = append(v.Aliases, alias)
	}
	return nil
}

func (i *Info) addContext(line string) error {
	node, id, fields, err := i.parseRow(line)
	if err != nil {
		return err
	}
	path, ok := fields["Context"]
	if !ok {
		return fmt.Errorf("no Context")
	}
	status := Status(fields["Status"])
	if status != Enabled && status != Disabled && status != Stopped {
		return fmt.Errorf("status %q", status)
	}
	v := node.findVHost(id)
	if v == nil {
		return fmt.Errorf("no Vhost line for vhost %q of node %q", id, node.ID)
	}
	for k := range v.Contexts {
		if v.Contexts[k].Path == path {
			v.Contexts[k].Status = status
			return nil
		}
	}
	v.Contexts = append(v.Contexts, InfoContext{path, status})
	return nil
}

// parseRow parses a Vhost or Context line into its node, its virtual host ID and its fields. If a
// field is repeated, the first value is used.
func (i *Info) parseRow(line string) (*InfoNode, string, map[string]string, error) {
	entries := javaSplit(line, ",")
	ids, err := infoIDs(entries[0])
	if err != nil {
		return nil, "", nil, err
	}
	if len(ids) != 3 {
		return nil, "", nil, fmt.Errorf("want node:vhost:row, got %q", ids)
	}
	at := slices.IndexFunc(i.Nodes, func(n InfoNode) bool { return n.ID == ids[0] })
	if at < 0 {
		return nil, "", nil, fmt.Errorf("no Node line for node %q", ids[0])
	}
	fields := make(map[string]string)
	for _, entry := range entries[1:] {
		key, value, ok := infoEntry(entry)
		if !ok {
			return nil, "", nil, fmt.Errorf("no colon in %q", entry)
		}
		if _, seen := fields[key]; !seen {
			fields[key] = value
		}
	}
	return &i.Nodes[at], ids[1], fields, nil
}

func (n *InfoNode) findVHost(id string) *InfoVHost {
	for k := range n.VHosts {
		if n.VHosts[k].ID == id {
			return &n.VHosts[k]
		}
	}
	return nil
}

// infoIDs parses the IDs between the first "[" and the first "]". As in the Java client, text of up
// to two characters is a single ID, and longer text is split at colons.
func infoIDs(entry string) ([]string, error) {
	open, end := strings.IndexByte(entry, '['), strings.IndexByte(entry, ']')
	if open < 0 || end < open {
		return nil, fmt.Errorf("no [id] in %q", entry)
	}
	ids := entry[open+1 : end]
	if len(ids) <= 2 {
		return []string{ids}, nil
	}
	return javaSplit(ids, ":"), nil
}

func infoEntry(entry string) (key, value string, ok bool) {
	key, value, ok = strings.Cut(entry, ":")
	return javaTrim(key), javaTrim(value), ok
}

// javaSplit behaves like Java's String.split, which drops trailing empty strings.
func javaSplit(s, sep string) []string {
	parts := strings.Split(s, sep)
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}
