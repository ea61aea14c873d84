package result

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// Builder collects the result of a conversion.
type Builder struct {
	Doc             *Document
	Items           []Item
	defaults        map[string]string // default of each scalar setting, formatted as by config.Effective
	warnings        []string
	accessWarnings  []string // they precede the others
	hints           []string
	secrets         []Secret
	secretsDir      string
	hidden          []string          // secret values to redact
	order           map[string]int    // maps each file name to its position in the reading order
	validationCache map[string]string // results of ValidateValue, keyed by "path=value"
}

// New returns an empty Builder. Its argument is the directory in which the new configuration
// expects its secret files.
func New(secrets string) *Builder {
	return &Builder{Doc: newDocument(), defaults: defaultValues(), secretsDir: secrets, order: map[string]int{}, validationCache: map[string]string{}}
}

// AddFile records an input file. The report lists files in the order in which they were first
// added.
func (b *Builder) AddFile(file string) {
	if _, again := b.order[file]; !again {
		b.order[file] = len(b.order)
	}
}

// ResetReport discards all items and warnings, and the file order.
func (b *Builder) ResetReport() {
	b.Items = nil
	b.warnings = nil
	b.accessWarnings = nil
	clear(b.order)
}

// Note adds an entry to the report. The entry becomes a manual step if the directive has an
// unresolved variable.
func (b *Builder) Note(d *source.Directive, kind Kind, path, note string) {
	b.addItem(d, kind, Unchanged, path, note)
}

// NoteAccess adds a manual step with its effect on access.
func (b *Builder) NoteAccess(d *source.Directive, access Access, path, note string) {
	b.addItem(d, Manual, access, path, note)
}

func (b *Builder) addItem(d *source.Directive, kind Kind, access Access, path, note string) {
	if len(d.Unknown) > 0 && !isHostSpecific(d, kind) {
		kind = Manual
		if note != "" {
			note = "; " + note
		}
		note = source.MissingValueAdvice(d.Unknown) + note
	}
	if d.From != nil {
		d = d.From
	}
	item := Item{d.File, d.Line, d.Name, b.displayValue(d), kind, path, note, access}
	if n := len(b.Items); n > 0 && b.Items[n-1] == item {
		return
	}
	b.Items = append(b.Items, item)
}

// isHostSpecific reports whether a directive affects only files or processes on the original
// server, so that its unresolved variables do not matter.
func isHostSpecific(d *source.Directive, kind Kind) bool {
	if d.Section {
		return slices.Contains([]string{"directory", "directorymatch", "files", "filesmatch"}, strings.ToLower(d.Name))
	}
	return kind == Needless || slices.Contains([]string{"errorlog", "customlog", "transferlog"}, strings.ToLower(d.Name))
}

// Secret adds a secret file with the given name and value, and sets the configuration key at path
// to the location of that file.
func (b *Builder) Secret(d *source.Directive, path, name, value string) {
	if file := b.SecretFile(d, path, name, value); isAvailable(value) {
		b.Set(d, path, file)
	}
}

func isAvailable(value string) bool { return value != "" && !strings.Contains(value, "${") }

// SecretPath returns the location at which the new configuration expects a secret file.
func (b *Builder) SecretPath(name string) string {
	if b.secretsDir == "" {
		return name
	}
	return strings.TrimSuffix(b.secretsDir, "/") + "/" + name
}

// SecretFile is like Secret, but returns the location of the file instead of setting the key.
func (b *Builder) SecretFile(d *source.Directive, path, name, value string) string {
	file := b.SecretPath(name)
	if !isAvailable(value) {
		b.Note(d, Manual, path, "the value is not available in these files: write it to "+file)
		return file
	}
	b.Hide(value)
	b.Note(d, Converted, path, "written to a separate file")
	if i := slices.IndexFunc(b.secrets, func(s Secret) bool { return s.Name == name }); i >= 0 {
		b.secrets[i].Text = []byte(value + "\n")
	} else {
		b.secrets = append(b.secrets, Secret{name, []byte(value + "\n")})
	}
	return file
}

// Warn adds a warning unless it is a duplicate.
func (b *Builder) Warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.warnings, text) {
		b.warnings = append(b.warnings, text)
	}
}

// WarnOfAccess is like Warn, for a warning about access control.
func (b *Builder) WarnOfAccess(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.accessWarnings, text) {
		b.accessWarnings = append(b.accessWarnings, text)
	}
}

// Hint adds advice that applies to most conversions. Only the verbose report shows it, so that it does not bury the
// warnings.
func (b *Builder) Hint(text string) {
	if !slices.Contains(b.hints, text) {
		b.hints = append(b.hints, text)
	}
}

// Set writes a value to the document, replacing any earlier value. It omits a default value, and
// reports an invalid value as a manual step.
func (b *Builder) Set(d *source.Directive, path, value string) {
	if len(d.Unknown) > 0 && strings.Contains(value, "${") {
		return // Note reports the unresolved variable
	}
	if is, known := b.defaults[path]; known && equalValues(is, value) {
		b.Doc.Remove(path)
		return
	}
	if rule := b.ValidateValue(path, value); rule != "" {
		b.Note(d, Manual, path, fmt.Sprintf("%s was omitted: %s", value, rule))
		return
	}
	b.Doc.Set(path, value, d.Where())
}

// ValidateValue returns the reason why quorate would reject value at path, or "" if it is valid.
// File settings are not checked, because the files need not exist yet. Results are cached, because
// thousands of virtual hosts often have the same value.
func (b *Builder) ValidateValue(path, value string) string {
	if strings.HasSuffix(path, "_file") {
		return ""
	}
	set := path + "=" + value
	rule, known := b.validationCache[set]
	if known {
		return rule
	}
	_, err := config.Load(config.Source{Set: []string{"replica.name=x", set}})
	if all, ok := errors.AsType[config.Errors](err); ok {
		if i := slices.IndexFunc(all.List, func(e config.Error) bool { return e.Key == path }); i >= 0 {
			rule = all.List[i].Rule
		}
	}
	b.validationCache[set] = rule
	return rule
}

// Result returns the finished conversion, with secrets redacted from the report. Items that widen
// access come first.
func (b *Builder) Result() (*Result, error) {
	b.dropInvalidItems("workers")
	b.dropInvalidItems("applications")
	b.dropInvalidItems("rules")
	b.reportManagementPages()
	redactValue := b.newRedactor()
	redactMessage := b.newRedactor(messageWords...)
	for i := range b.Items {
		item := &b.Items[i]
		item.Value = redactValue(item.Value)
		item.Note = accessLabels[item.Access] + redactMessage(item.Note)
	}
	warnings := []string{}
	for _, w := range slices.Concat(b.accessWarnings, b.warnings) {
		warnings = append(warnings, redactMessage(w))
	}
	b.describeRules()
	text, err := b.Doc.marshal()
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(b.Items, func(x, y Item) int {
		return cmp.Or(x.rank()-y.rank(), b.order[x.File]-b.order[y.File], x.Line-y.Line)
	})
	// Use empty slices so that the JSON output has [] instead of null.
	return &Result{Document: text, Items: append([]Item{}, b.Items...), Warnings: warnings,
		Hints: append([]string{}, b.hints...), Secrets: b.secrets}, nil
}

// describeRules adds the directives to the comments of the rules, which have only their FILE:LINE so far.
func (b *Builder) describeRules() {
	directives := map[string]string{}
	for _, i := range b.Items {
		directives[Location(i)] = ": " + fmt.Sprintf("%.100s", row{Item: i}.directiveText())
	}
	if rules := b.Doc.Get("shared.rules"); rules != nil {
		for _, rule := range rules.Content {
			places := strings.Split(rule.HeadComment, ", ")
			for i, place := range places {
				places[i] += directives[place]
			}
			rule.HeadComment = strings.Join(places, "\n")
		}
	}
}
