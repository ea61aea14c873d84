package fsm

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Disclosure is how much a reader learns of the values in rules and health checks: those of request
// headers, AJP attributes, conditions, URL parameters and a URL's user info.
type Disclosure uint8

const (
	// NoValues masks every literal value except switches, because any of them can be a secret.
	NoValues Disclosure = iota
	// OrdinaryValues masks only what archives mask: the values whose names suggest a secret. It is for
	// readers who could also download a backup.
	OrdinaryValues
)

func (d Disclosure) masking() masking {
	if d == OrdinaryValues {
		return latestMasking
	}
	return maskingAll
}

// Settings returns a masked copy of s, or s itself if it has nothing to mask.
func (d Disclosure) Settings(s *Settings) *Settings { return d.masking().maskSettings(s) }

// Rule returns a masked copy of r.
func (d Disclosure) Rule(r *Rule) Rule {
	shown := ruleFields.clone(r)
	d.masking().maskRule(&shown)
	return shown
}

// Condition returns c with its operand masked.
func (d Disclosure) Condition(c Condition) Condition { return d.masking().maskCondition(c) }

// Entry returns e with its settings and encrypted private keys masked.
func (d Disclosure) Entry(e Entry) Entry {
	e.Commands = d.masking().maskCommands(e.Commands)
	return e
}

// State returns s with its settings and encrypted private keys masked.
func (d Disclosure) State(s *State) *State {
	s = s.Redacted()
	return s.withSettings(d.Settings(s.Settings()))
}

func (s *State) withSettings(settings *Settings) *State {
	if settings == s.Settings() {
		return s
	}
	next := *s
	next.putSettings(*settings)
	return &next
}

// AssumingValuesOf returns a masked state with the rules and applications of proposed in place of those
// that differ from them only in their masks. Comparing it with proposed shows all other changes, and
// cannot confirm a guess of a masked value.
func (s *State) AssumingValuesOf(proposed *Settings) *State {
	masked := NoValues.Settings(proposed)
	assumed := s.Settings().clone()
	assumeItems(ruleFields, assumed.Rules, masked.Rules, proposed.Rules)
	assumeItems(applicationFields, assumed.Applications, masked.Applications, proposed.Applications)
	return s.withSettings(&assumed)
}

// assumeItems replaces each item that equals one in masked with the item at that position in plain. Equal
// items keep their order.
func assumeItems[R any](fields fieldTable[R], items, masked, plain []R) {
	encode := func(item *R) string {
		var w canonical.Writer
		fields.write(&w, item)
		return string(w.Buffer)
	}
	type candidate struct {
		masked string
		plain  *R
	}
	var candidates []candidate
	for i := range masked {
		candidates = append(candidates, candidate{encode(&masked[i]), &plain[i]})
	}
	compare := func(c candidate, key string) int { return strings.Compare(c.masked, key) }
	slices.SortStableFunc(candidates, func(a, b candidate) int { return compare(a, b.masked) })
	for i := range items {
		if at, found := slices.BinarySearchFunc(candidates, encode(&items[i]), compare); found {
			items[i] = *candidates[at].plain
			candidates = slices.Delete(candidates, at, at+1)
		}
	}
}

// MaskedPattern starts a regular expression that NoValues has masked. Only empty named groups follow it.
const MaskedPattern = `\*`

// groupNames returns the names of the groups in a regular expression.
func groupNames(pattern string) (names []string) {
	for pattern != "" {
		size, _ := scanPatternToken(pattern)
		if _, name, ok := strings.Cut(pattern[:size], "<"); ok && strings.HasPrefix(pattern, "(?") {
			names = append(names, strings.TrimSuffix(name, ">"))
		}
		pattern = pattern[size:]
	}
	return names
}

// maskWholeOperand masks a condition on what the client sends besides the method, host and path. Named
// groups remain, because the rule's templates need them.
func maskWholeOperand(c Condition) Condition {
	testsClientValue := c.Field == "" || c.Field == "query"
	if !testsClientValue || c.Equals+c.Regex == "" || isSwitch(c.Equals) {
		return c
	}
	groups := groupNames(c.Regex)
	if len(groups) == 0 {
		c.Equals = "*"
		c.Regex = ""
		return c
	}
	c.Regex = MaskedPattern
	for _, group := range groups {
		c.Regex += "(?P<" + group + ">)"
	}
	return c
}

// maskWholeEdit masks the pattern of an edit, and a replacement that could refer to its groups.
func maskWholeEdit(edit HeaderEdit) HeaderEdit {
	edit.Regex = MaskedPattern
	if edit.Replacement != "" {
		edit.Replacement = "*"
	}
	return edit
}

// MaskLike masks the user info of a URL that a rule has produced, and the parameters that are masked in
// the rule's templates. The other parameters come from the request.
func MaskLike(url string, maskedTemplates ...string) string {
	isSeparator := func(r rune) bool { return strings.ContainsRune("?&;#/", r) }
	var names []string
	for _, part := range strings.FieldsFunc(strings.Join(maskedTemplates, "&"), isSeparator) {
		if name, isMasked := strings.CutSuffix(part, "=*"); isMasked {
			names = append(names, name)
		} else if part == "*" {
			names = append(names, "") // a parameter without a name
		}
	}
	hasComputedName := slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "$") })
	return maskingAll.maskURLParameters(url, func(parameter Header) bool {
		return parameter.Value != "" && (hasComputedName || slices.Contains(names, parameter.Name))
	})
}
