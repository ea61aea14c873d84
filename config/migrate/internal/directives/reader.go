// Package directives reads Apache httpd configuration files into one tree of directives. It
// translates mod_jk configuration to equivalent mod_proxy_balancer directives.
package directives

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/oserr"
)

// reader reads httpd's files into one tree.
type reader struct {
	b              *result.Builder
	files          *source.Tree
	vars           *source.Variables
	flags          map[string]bool // names that are defined for <IfDefine>
	skippedDefines map[string]bool // names of Define directives in skipped sections
	modules        moduleSet
	assumed        map[string]bool // the result of isLoaded for each module
	macros         map[string]*macro
	reading        map[string]bool // files being read, to detect Include loops
	lineCount      int
	size           int // total bytes after variable substitution
}

// Read parses an httpd configuration and returns its directive tree and its variables. The loaded
// argument lists modules whose LoadModule directives are not in the input files. If a LoadModule
// appears after an <IfModule> that tests for it, Read parses all files again.
func Read(b *result.Builder, files *source.Tree, main []source.File, vars *source.Variables, loaded []string) (*source.Directive, *source.Variables, error) {
	files.SetMainFile(main[0].Name)
	if err := vars.ReadDebianEnvvars(files); err != nil {
		return nil, nil, err
	}
	all := moduleSet{}
	for _, m := range loaded {
		all.load(m)
	}
	for pass := 1; ; pass++ {
		b.ResetReport()
		r := &reader{b: b, files: files, vars: vars.Clone(), flags: map[string]bool{}, skippedDefines: map[string]bool{}, modules: all, assumed: map[string]bool{},
			macros: map[string]*macro{}, reading: map[string]bool{}}
		for _, d := range vars.Defines {
			r.flags[d] = true
		}
		server := &source.Directive{Section: true}
		files.SetMainFile(main[0].Name)
		for _, f := range main {
			if err := r.readFile(server, f.Name, f.Text, 0); err != nil {
				return nil, nil, err
			}
		}
		if pass == maxPasses || !r.hasStaleAssumptions() {
			r.warnAssumedModules()
			return server, r.vars, nil
		}
	}
}

const maxPasses = 5

// readFile adds the directives of a file to the given section.
func (r *reader) readFile(into *source.Directive, name string, text []byte, depth int) error {
	if depth > source.MaxDepth || r.reading[name] {
		return &source.Error{File: name, Err: errors.New("the Include directives form a loop or are nested too deeply")}
	}
	r.reading[name] = true
	defer delete(r.reading, name)
	r.b.AddFile(name)
	return r.readLines(into, name, source.Lines(text), depth)
}

// readLines parses lines and adds their directives to the given section. The lines must close every
// section that they open.
func (r *reader) readLines(into *source.Directive, name string, all []source.Line, depth int) error {
	open := []*source.Directive{into}
	skipped := 0      // nesting depth within a section whose condition is false
	var define *macro // the macro whose definition is being read
	for _, l := range all {
		r.lineCount++
		if r.lineCount > source.MaxLines {
			return &source.Error{File: name, Line: l.Number, Err: errors.New("the configuration has too many lines")}
		}
		fail := func(format string, args ...any) error {
			return &source.Error{File: name, Line: l.Number, Err: fmt.Errorf(format, args...)}
		}
		inner, section := strings.CutPrefix(l.Text, "<")
		end, closes := strings.CutPrefix(inner, "/")
		closes = closes && section
		if closes {
			end = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(end), ">"))
		}
		switch {
		case define != nil && closes && strings.EqualFold(end, "Macro"):
			define = nil
			continue
		case define != nil:
			define.lines = append(define.lines, l)
			if !closes {
				r.reportSkipped(name, l, l.Text, "part of a macro definition")
			}
			continue
		case closes && skipped > 0:
			skipped--
			continue
		case closes:
			if len(open) == 1 || !open[len(open)-1].Is(end) {
				return fail("</%s> has no matching opening tag", end)
			}
			open = open[:len(open)-1]
			continue
		}
		if section {
			if inner, section = strings.CutSuffix(inner, ">"); !section {
				return fail("%s: missing closing >", source.FirstWord(l.Text))
			}
		}
		if skipped > 0 {
			if section {
				skipped++
			}
			r.reportSkipped(name, l, inner, "the condition of the enclosing section is false")
			continue
		}
		d, err := r.parseLine(name, l, inner)
		if err != nil {
			return fail("%s: %v", source.FirstWord(l.Text), err)
		}
		if !section {
			if err := r.addDirective(enclosingSection(open), d, depth); err != nil {
				return err
			}
			continue
		}
		d.Section = true
		if len(open) > source.MaxDepth {
			return fail("sections are nested too deeply")
		}
		if d.Is("Macro") {
			define = r.defineMacro(d)
			continue
		}
		if holds, known := r.evaluateCondition(d); known {
			if !holds {
				skipped = 1
				continue
			}
			// Push a placeholder for the conditional section. Its contents are added to the
			// enclosing section.
			open = append(open, &source.Directive{Name: d.Name, Section: true})
			continue
		}
		holder := enclosingSection(open)
		holder.Body = append(holder.Body, d)
		open = append(open, d)
	}
	if define != nil {
		return &source.Error{File: name, Err: errors.New("<Macro> is not closed")}
	}
	if enclosingSection(open) != open[0] || skipped > 0 { // httpd needs no end tag for a condition that holds
		return &source.Error{File: name, Err: fmt.Errorf("<%s> is not closed", open[len(open)-1].Name)}
	}
	return nil
}

// parseLine substitutes variables and splits a line into a directive name and arguments.
func (r *reader) parseLine(file string, l source.Line, text string) (*source.Directive, error) {
	text, unknown := r.vars.Substitute(text)
	r.size += len(text)
	if r.size > source.MaxText {
		return nil, errors.New("the configuration is too large after variable substitution")
	}
	args, _ := source.Words(text) // httpd accepts an unclosed quote
	if len(args) == 0 {
		return nil, errors.New("missing directive name")
	}
	return &source.Directive{File: file, Line: l.Number, Name: args[0], Args: args[1:], Unknown: unknown}, nil
}

// reportSkipped adds a report entry, with the given reason, for a line that has no effect.
func (r *reader) reportSkipped(file string, l source.Line, text, why string) {
	if section, ok := strings.CutPrefix(text, "<"); ok {
		text = strings.TrimSuffix(section, ">")
	}
	d, err := r.parseLine(file, l, text)
	if err != nil {
		d = &source.Directive{File: file, Line: l.Number, Name: source.FirstWord(text)}
	}
	if d.Is("Define") {
		r.skippedDefines[d.Arg(0)] = true
	}
	r.b.Note(d, result.Needless, "", why)
}

// enclosingSection returns the innermost open section that is not a conditional section.
func enclosingSection(open []*source.Directive) *source.Directive {
	for _, d := range slices.Backward(open) {
		if d.File != "" || d == open[0] {
			return d
		}
	}
	return open[0]
}

// addDirective adds d to the given section. Directives that affect parsing, such as Include and
// Define, are executed instead.
func (r *reader) addDirective(into, d *source.Directive, depth int) error {
	switch strings.ToLower(d.Name) {
	case "define":
		r.flags[d.Arg(0)] = true
		if len(d.Args) > 1 {
			r.vars.Values[d.Arg(0)] = d.Arg(1)
		}
		r.b.Note(d, result.Needless, "", "the value was substituted where it is used")
	case "undefine":
		delete(r.flags, d.Arg(0))
		delete(r.vars.Values, d.Arg(0))
		r.b.Note(d, result.Needless, "", "")
	case "serverroot":
		note := ""
		if here := r.files.SetServerRoot(d.Arg(0)); here != "" {
			note = "its files were read from " + here
		}
		r.b.Note(d, result.Needless, "", note)
	case "loadmodule":
		r.modules.load(d.Arg(0))
		r.modules.load(d.Arg(1))
		r.b.Note(d, result.Needless, "", "")
	case "use":
		return r.expandMacro(into, d, depth)
	case "undefmacro":
		delete(r.macros, strings.ToLower(d.Arg(0)))
		r.b.Note(d, result.Needless, "", "")
	case "include", "includeoptional":
		return r.handleInclude(into, d, depth)
	default:
		into.Body = append(into.Body, d)
	}
	return nil
}

// handleInclude reads the files that match the pattern of an Include, sorted by name.
func (r *reader) handleInclude(into, d *source.Directive, depth int) error {
	pattern := d.Arg(0)
	if pattern == "" {
		return d.Errorf("%s requires a file name", d.Name)
	}
	names, err := r.files.Glob(pattern)
	if err != nil {
		return d.Errorf("%s %s: %w", d.Name, pattern, err)
	}
	if len(names) == 0 {
		if d.Is("IncludeOptional") && r.files.CanSearch(pattern) {
			r.b.Note(d, result.Needless, "", "no file matches")
			return nil
		}
		r.b.Note(d, result.Manual, "", "the included configuration was not converted: "+r.files.NotFoundError(pattern).Error())
		return nil
	}
	r.b.Note(d, result.Needless, "", fmt.Sprintf("files read: %d", len(names)))
	return r.includeFiles(into, d, names, depth)
}

// includeFiles reads the named files. Like httpd, it reads directories recursively.
func (r *reader) includeFiles(into, d *source.Directive, names []string, depth int) error {
	if depth > source.MaxDepth {
		return d.Errorf("the Include directives form a loop or are nested too deeply")
	}
	for _, name := range names {
		text, err := r.files.Open(name)
		if err != nil {
			if inside := r.files.ListDir(name); len(inside) > 0 {
				if err := r.includeFiles(into, d, inside, depth+1); err != nil {
					return err
				}
				continue
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			r.b.Note(d, result.Manual, "", name+" was not converted, because it is a symbolic link to a missing file. Use --root to specify the directory of a copied configuration")
			continue
		}
		if err != nil {
			return d.Errorf("%s %s: %w", d.Name, name, oserr.WithoutPath(err))
		}
		if err := r.readFile(into, name, text, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// macro is a <Macro> definition of mod_macro.
type macro struct {
	file   string
	params []string
	lines  []source.Line
}

// defineMacro registers a macro and returns it, so that the caller can append its lines.
func (r *reader) defineMacro(d *source.Directive) *macro {
	r.b.Note(d, result.Needless, "", "the macro is expanded where it is used")
	m := &macro{file: d.File, params: d.Args[min(1, len(d.Args)):]}
	r.macros[strings.ToLower(d.Arg(0))] = m
	return m
}

// expandMacro handles Use: it adds the lines of a macro with the arguments substituted for its
// parameters.
func (r *reader) expandMacro(into, d *source.Directive, depth int) error {
	m := r.macros[strings.ToLower(d.Arg(0))]
	switch {
	case m == nil:
		r.b.Note(d, result.Manual, "", "no <Macro> has this name, so its directives were not converted")
		return nil
	case len(m.params) != len(d.Args)-1:
		return d.Errorf("%s %s: got %d arguments, want %d", d.Name, d.Arg(0), len(d.Args)-1, len(m.params))
	case depth > source.MaxDepth:
		return d.Errorf("macros form a loop or are nested too deeply")
	}
	r.b.Note(d, result.Needless, "", "the macro was expanded: see its directives")
	// Substitute longer parameter names first, so that $a does not replace the start of $ab.
	order := make([]int, len(m.params))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return len(m.params[b]) - len(m.params[a]) })
	var pairs []string
	for _, i := range order {
		if m.params[i] != "" {
			pairs = append(pairs, m.params[i], d.Args[i+1])
		}
	}
	values := strings.NewReplacer(pairs...)
	all := make([]source.Line, len(m.lines))
	for i, l := range m.lines {
		text := values.Replace(l.Text)
		if len(text) > source.MaxLine {
			return &source.Error{File: m.file, Line: l.Number, Err: errors.New("the line is too long after macro expansion")}
		}
		all[i] = source.Line{Number: l.Number, Text: text}
	}
	return r.readLines(into, m.file, all, depth+1)
}
