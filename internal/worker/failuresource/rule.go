package failuresource

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfmt"
)

// maxHosts is the number of host names in a rule.
const maxHosts = 5

// ruleFor returns a rule that exempts requests with the given matchers, and leaves other sites alone.
func ruleFor(requests []requestlog.Request, matchers ...string) string {
	keys := append(matchers, hostMatcher(requests), "judge: false")
	return "{" + strings.Join(textfmt.NonEmpty(keys...), ", ") + "}"
}

func (p pathPattern) matcher() string {
	switch {
	case p.path == "":
		return ""
	case p.isPrefix:
		return fmt.Sprintf("path_prefix: %q", p.path)
	}
	return fmt.Sprintf("path: %q", p.path)
}

// hostMatcher matches the most frequent hosts of the requests. It does not use the key hosts, because a
// host that one rule lists no longer matches the rules for "*", which can restrict access.
func hostMatcher(requests []requestlog.Request) string {
	counts := map[string]int{}
	for _, r := range requests {
		if host := fsm.CanonicalHost(r.Host); host != "" && isPlain(strings.Trim(host, "[]")) {
			counts[host]++
		}
	}
	hosts := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	switch len(hosts) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("when: [{field: host, equals: %q}]", hosts[0])
	}
	var patterns []string
	for _, host := range hosts[:min(len(hosts), maxHosts)] {
		patterns = append(patterns, regexp.QuoteMeta(host))
	}
	slices.Sort(patterns)
	return fmt.Sprintf("when: [{field: host, regex: '^(%s)$'}]", strings.Join(patterns, "|"))
}
