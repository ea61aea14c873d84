package compare

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// appliedRule matches the steps of an explanation that describe a matching rule.
var appliedRule = regexp.MustCompile(`^(shared\.rules\[\d+\]) for `)

// RulesOf returns a function for Options.Rules that explains requests offline. cfg is the new
// proxy's configuration, and text is its file, which has the comments.
func (o *Options) RulesOf(cfg *config.Config, text []byte) func(Request, netip.Addr) []Rule {
	var file struct{ Shared struct{ Rules []yaml.Node } }
	_ = yaml.Unmarshal(text, &file) // the comments are optional
	sources := map[string]string{}
	for i, n := range file.Shared.Rules {
		sources[fmt.Sprintf("shared.rules[%d]", i)] = strings.ReplaceAll(strings.TrimLeft(n.HeadComment, "# "), "\n# ", "; ")
	}
	table := sharedsettings.PreviewTable(cfg)
	settings := localconfig.RequestSettings(cfg)
	port := 0
	// If no listener has the port, assume a port mapping to the first listener for the scheme.
	for i, l := range cfg.Traffic.Listeners {
		if l.IsTCP() {
			continue
		}
		if _, p, _ := net.SplitHostPort(l.Address); p == o.New.Port || (port == 0 && (l.TLS != nil) == (o.New.Scheme == "https")) {
			port = settings.Listeners[i].RulesPort
		}
	}
	return func(r Request, client netip.Addr) []Rule {
		q := api.WhyRequest{Method: r.Method, Host: r.Host, Path: r.Target, Headers: o.Headers, Client: client,
			Scheme: o.New.Scheme, Port: port, Certificate: o.TLS != nil && len(o.TLS.Certificates) > 0}
		rules := []Rule{}
		q.Disclosure = fsm.OrdinaryValues // the caller has supplied the rules
		for _, s := range history.Explain(table, 0, time.Now(), q, settings, func(*route.Candidate) {}).Steps {
			key := s.Setting
			if m := appliedRule.FindStringSubmatch(s.Detail); m != nil {
				key = m[1]
			}
			if key != "" && !slices.ContainsFunc(rules, func(r Rule) bool { return r.Key == key }) {
				rules = append(rules, Rule{key, textfmt.Plain(s.Detail), textfmt.Plain(sources[key])})
			}
		}
		if len(rules) == 0 && hasEncodedBackslash(r.Target) {
			rules = append(rules, Rule{Key: "shared.rules[].encoded_backslash", Detail: "a path with %5C receives 400 unless a rule has encoded_backslash: keep"})
		}
		return rules
	}
}

func hasEncodedBackslash(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return strings.Contains(strings.ToUpper(path), "%5C")
}
