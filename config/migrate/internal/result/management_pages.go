package result

import (
	"slices"

	"github.com/quorate/quorate/internal/management"
	"go.yaml.in/yaml/v3"
)

// reportManagementPages reports the servers' own pages that the new configuration leaves closed. A restriction
// of their paths has become the rule that opens them.
func (b *Builder) reportManagementPages() {
	var rules []*yaml.Node
	if list := b.Doc.Get("shared.rules"); list != nil {
		rules = list.Content
	}
	for _, a := range management.Applications {
		var naming []*yaml.Node
		for _, rule := range rules {
			if a.IsNamedBy(valueOf(rule, "path_regex"), valueOf(rule, "path"), valueOf(rule, "path_prefix")) {
				naming = append(naming, rule)
			}
		}
		isPublished := slices.ContainsFunc(naming, func(rule *yaml.Node) bool {
			return valueOf(rule, "action") == "route" && slices.Contains([]string{a.Path, a.Path + "/", a.Path + "*"}, valueOf(rule, "path_prefix"))
		})
		if isPublished && !a.NeedsNoAccessRule && !slices.ContainsFunc(naming, hasAccessControl) {
			b.Warn("if %s is Tomcat's own application, its pages receive 403: to open them, start shared.rules with %s", a.Path, a.Rule())
		}
	}
	b.Hint("Tomcat's /manager, /host-manager and /examples and WildFly's /wildfly-services receive 403 unless a rule for that path says who can use them")
}

func hasAccessControl(rule *yaml.Node) bool {
	return Child(rule, "allow_clients") != nil || Child(rule, "auth") != nil || valueOf(rule, "client_certificate") == "required"
}

// valueOf returns the value of a scalar key, or "".
func valueOf(object *yaml.Node, key string) string {
	if n := Child(object, key); n != nil {
		return n.Value
	}
	return ""
}
