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
	Doc      *Document
	Items    []Item
	defaults map[string]string // of all single values, as config.Effective writes them
	warnings []string
	hints    []string
	kept     []Secret
	folder   string            // for the files with secrets
	hidden   []string          // texts that must not be shown
	order    map[string]int    // order in which the files were read
	refusals map[string]string // what Refused has said, by path and value
}

// New begins a result. The document names files for secrets in a folder.
func New(secrets string) *Builder {
	return &Builder{Doc: newDocument(), defaults: defaults(), folder: secrets, order: map[string]int{}, refusals: map[string]string{}}
}

// Reads notes that a file is read now. The report has the files in this order.
func (b *Builder) Reads(file string) {
	if _, again := b.order[file]; !again {
		b.order[file] = len(b.order)
	}
}

// Forget takes back what was reported.
func (b *Builder) Forget() {
	b.Items, b.warnings = nil, nil
	clear(b.order)
}

// Note adds a line to the report. What has a variable without a value is left to be done by hand.
func (b *Builder) Note(d *source.Directive, kind Kind, path, note string) {
	if len(d.Unknown) > 0 && !local(d, kind) {
		if kind = Manual; note != "" {
			note = "; " + note
		}
		note = source.Ask(d.Unknown) + note
	}
	if strings.Contains(note, NowOpen) {
		kind = Manual
	}
	if d.From != nil {
		d = d.From
	}
	item := Item{d.File, d.Line, d.Name, b.shown(d), kind, path, note}
	if n := len(b.Items); n > 0 && b.Items[n-1] == item {
		return
	}
	b.Items = append(b.Items, item)
}

// local says whether a directive only concerns files or processes of the old machine, so that its values do not
// matter.
func local(d *source.Directive, kind Kind) bool {
	if d.Section {
		return slices.Contains([]string{"directory", "directorymatch", "files", "filesmatch"}, strings.ToLower(d.Name))
	}
	return kind == Needless || slices.Contains([]string{"errorlog", "customlog", "transferlog"}, strings.ToLower(d.Name))
}

// Secret writes a value to a file of its own, and the name of that file to the document.
func (b *Builder) Secret(d *source.Directive, path, name, value string) {
	file := name
	if b.folder != "" {
		file = strings.TrimSuffix(b.folder, "/") + "/" + name
	}
	if value == "" || strings.Contains(value, "${") {
		b.Note(d, Manual, path, "the value is not available in these files: write it to "+file)
		return
	}
	b.Hide(value)
	b.Note(d, Converted, path, "written to a separate file")
	b.Set(d, path, file)
	for i := range b.kept {
		if b.kept[i].Name == name {
			b.kept[i].Text = []byte(value + "\n")
			return
		}
	}
	b.kept = append(b.kept, Secret{name, []byte(value + "\n")})
}

// Warn adds a warning, once.
func (b *Builder) Warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.warnings, text) {
		b.warnings = append(b.warnings, text)
	}
}

// Hint adds advice that applies to most conversions. Only the verbose report shows it, so that it does not bury the
// warnings.
func (b *Builder) Hint(text string) { b.hints = append(b.hints, text) }

// Set writes a value unless it is the default. If it is written twice, the later one counts.
func (b *Builder) Set(d *source.Directive, path, value string) {
	if len(d.Unknown) > 0 && strings.Contains(value, "${") {
		return // Note says so
	}
	if is, known := b.defaults[path]; known && same(is, value) {
		b.Doc.Remove(path)
		return
	}
	if rule := b.Refused(path, value); rule != "" {
		b.Note(d, Manual, path, fmt.Sprintf("%s was omitted: %s", value, rule))
		return
	}
	b.Doc.Set(path, value, d.Where())
}

// Refused says why quorate would not accept a value, "" if it does. Files need not exist yet. Thousands of
// hosts often have the same value.
func (b *Builder) Refused(path, value string) string {
	if strings.HasSuffix(path, "_file") {
		return ""
	}
	set := path + "=" + value
	rule, known := b.refusals[set]
	if known {
		return rule
	}
	_, err := config.Load(config.Source{Set: []string{"replica.name=x", set}})
	if all, ok := errors.AsType[config.Errors](err); ok {
		if i := slices.IndexFunc(all.List, func(e config.Error) bool { return e.Key == path }); i >= 0 {
			rule = all.List[i].Rule
		}
	}
	b.refusals[set] = rule
	return rule
}

// Result returns what was collected, without secrets. Items that widen access come first.
func (b *Builder) Result() (*Result, error) {
	b.drop("workers")
	b.drop("rules")
	text, err := b.Doc.text()
	if err != nil {
		return nil, err
	}
	without := b.hider()
	for i := range b.Items {
		b.Items[i].Value, b.Items[i].Note = without(b.Items[i].Value), without(b.Items[i].Note)
	}
	for i := range b.warnings {
		b.warnings[i] = without(b.warnings[i])
	}
	slices.SortStableFunc(b.Items, func(x, y Item) int {
		if x.widens() != y.widens() {
			if x.widens() {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(b.order[x.File], b.order[y.File]), cmp.Compare(x.Line, y.Line))
	})
	// Empty lists, not nil: programs read them in JSON.
	return &Result{Document: text, Items: append([]Item{}, b.Items...), Warnings: append([]string{}, b.warnings...),
		Hints: append([]string{}, b.hints...), Secrets: b.kept}, nil
}
