//go:build e2e

package apicompat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

func TestAdditionsNeedAReason(t *testing.T) {
	const released = "type Node struct{ Route string }"
	const unlisted = " is new: unexport it, move it to an internal package, or list it with a reason"
	for name, c := range map[string]struct{ source, list, want string }{
		"unchanged":  {released, "# a comment\n\n", ""},
		"unexported": {released + "; func (Node) load() {}; type rank struct{ Class int }", "", ""},
		"function":   {released + "; func Open() {}", "", "route.Open" + unlisted},
		"method":     {released + "; func (*Node) Load() {}", "", "route.Node.Load" + unlisted},
		"field":      {"type Node struct{ Route, Zone string }", "", "route.Node.Zone" + unlisted},
		"promoted":   {"type Node struct{ Route string; *rank }; type rank struct{ Class int }", "", "route.Node.Class" + unlisted},
		"interface":  {released + "; type Picker interface{ Pick() }", "route.Picker: proxy implements it", "route.Picker.Pick" + unlisted},
		"listed":     {released + "; func Open() {}", "route.Open: proxy calls it\n", ""},
		"no reason":  {released + "; func Open() {}", "route.Open: \n", "route.Open has no reason"},
		"outdated":   {released, "route.Node: proxy uses it", "route.Node is not a new name: delete its line"},
	} {
		got := checkAdditions(compile(t, released), compile(t, c.source), c.list)
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// compile returns a module with one package that has the given declarations.
func compile(t *testing.T, declarations string) []*types.Package {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", "package route; "+declarations, 0)
	if err != nil {
		t.Fatal(err)
	}
	p, err := new(types.Config).Check(modulePath+"/route", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return []*types.Package{p}
}

// checkAdditions describes the differences between the new exported names and the list of additions.
func checkAdditions(released, current []*types.Package, list string) (complaints []string) {
	added := exportedNames(current)
	for name := range exportedNames(released) {
		delete(added, name)
	}
	for line := range strings.Lines(list) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch {
		case name == "" || strings.HasPrefix(name, "#"):
		case !added[name]:
			complaints = append(complaints, name+" is not a new name: delete its line")
		case reason == "":
			complaints = append(complaints, name+" has no reason")
		}
		delete(added, name)
	}
	for name := range added {
		complaints = append(complaints, name+" is new: unexport it, move it to an internal package, or list it with a reason")
	}
	slices.Sort(complaints)
	return complaints
}

// exportedNames returns the exported declarations of the packages, with their fields and methods.
func exportedNames(list []*types.Package) map[string]bool {
	names := map[string]bool{}
	for _, p := range list {
		for _, name := range p.Scope().Names() {
			if !token.IsExported(name) {
				continue
			}
			qualified := strings.TrimPrefix(p.Path(), modulePath+"/") + "." + name
			names[qualified] = true
			if declared, isType := p.Scope().Lookup(name).(*types.TypeName); isType {
				for _, member := range membersOf(declared.Type()) {
					if token.IsExported(member) {
						names[qualified+"."+member] = true
					}
				}
			}
		}
	}
	return names
}

// membersOf returns the fields and methods of a type, including those of the unexported types that it embeds.
func membersOf(t types.Type) (members []string) {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if named, ok := types.Unalias(t).(*types.Named); ok {
		for method := range named.Methods() {
			members = append(members, method.Name())
		}
	}
	switch t := t.Underlying().(type) {
	case *types.Interface:
		for method := range t.Methods() {
			members = append(members, method.Name())
		}
	case *types.Struct:
		for field := range t.Fields() {
			members = append(members, field.Name())
			if field.Embedded() && !field.Exported() {
				members = append(members, membersOf(field.Type())...)
			}
		}
	}
	return members
}
