package config

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"os"
	"reflect"
	"slices"
)

// Source says where a configuration comes from. The later one counts: defaults, File, Env, Set.
type Source struct {
	File string   // path of the YAML file; "" = none
	Env  []string // KEY=VALUE as from os.Environ; variables that are no keys are ignored
	Set  []string // KEY=VALUE, as --set takes them
}

const dirWithout = "./quorate-data" // the data directory if there is no file

// Load reads and checks a configuration. If the file cannot be read, the error wraps the cause.
// Everything that is wrong with the contents is in one Errors. Relative names of files begin at
// the working directory.
func Load(s Source) (*Config, error) {
	l := newLoader(s.File)
	root := reflect.ValueOf(l.config).Elem()
	setDefaults(root)
	if s.File == "" {
		l.config.Replica.DataDir = dirWithout
	} else if err := l.file(root, s.File); err != nil {
		return nil, err
	}
	l.environment(root, s.Env)
	l.flags(root, s.Set)
	return l.done(root)
}

// LoadShared reads only the section shared of a configuration. name stands for the text in errors.
func LoadShared(name string, text []byte) (*Config, error) {
	return newLoader(name).shared(text)
}

// LoadSent is LoadShared for a text from another machine. The files that it names are not here.
func LoadSent(name string, text []byte) (*Config, error) {
	l := newLoader(name)
	l.sent = true
	return l.shared(text)
}

// WrongBeside lists the wrong values in a configuration that are not in section shared. Whether values agree with each
// other, and with files, is not checked.
func WrongBeside(name string, text []byte) []Error {
	l := newLoader(name)
	l.sent = true
	root := reflect.ValueOf(l.config).Elem()
	setDefaults(root)
	l.text(root, text, "")
	l.settle()
	l.checkValues(root)
	l.errs.sort()
	return slices.DeleteFunc(l.errs.List, func(e Error) bool { return e.Key == "" || inside(e.Key, "shared") })
}

func (l *loader) shared(text []byte) (*Config, error) {
	root := reflect.ValueOf(l.config).Elem()
	setDefaults(root)
	l.text(root, text, "shared")
	return l.done(root)
}

func newLoader(file string) *loader {
	return &loader{
		config: &Config{file: file, places: &places{}},
		errs:   Errors{File: file},
		bad:    &places{},
	}
}

// done returns the configuration if it has no error.
func (l *loader) done(root reflect.Value) (*Config, error) {
	l.settle()
	l.readPages()
	l.check(root)
	if len(l.errs.List) > 0 {
		l.errs.sort()
		return nil, l.errs
	}
	return l.config, nil
}

// loader collects what one Load finds.
type loader struct {
	config *Config
	errs   Errors
	bad    *places // of errors
	size   expansion

	misspelled []string // keys that an unknown key probably stands for

	sent bool // by another machine, whose files are not here
}

// fail adds an error about the value at path. Of several for the same place only the first one is
// added.
func (l *loader) fail(at origin, path, value, rule, advice string) {
	if before := l.bad.get(path); before != nil && before.place == at.place {
		return
	}
	l.bad.set(path, at)
	l.report(at, path, value, rule, advice)
}

// report adds an error without marking the value at path as invalid, so that value is still checked.
func (l *loader) report(at origin, path, value, rule, advice string) {
	if len(l.errs.List) == maxErrors {
		l.failWhole(origin{place: cmp.Or(l.errs.File, "configuration"), order: math.MaxInt64}, "too many errors: the remaining errors are not listed")
	}
	if len(l.errs.List) > maxErrors {
		return
	}
	if advice == "" {
		advice = cmp.Or(lookalike(path), lookalike(value))
	}
	l.errs.List = append(l.errs.List, Error{at.place, path, value, rule, advice, at.order})
}

// settle sets the defaults that depend on other values.
func (l *loader) settle() {
	c := l.config
	for _, key := range l.misspelled {
		if !c.places.under(key) { // it is missing, which the error about the unknown key already explains
			l.bad.set(key, origin{})
		}
	}
	c.Log.Output, c.AccessLog.Output = canonicalOutput(c.Log.Output), canonicalOutput(c.AccessLog.Output)
	if c.Replica.Name == "" {
		name, err := os.Hostname()
		if err != nil {
			l.fail(c.places.find("replica.name"), "replica.name", "", "cannot determine the host name: "+err.Error(), "set replica.name")
		}
		c.Replica.Name = name
	}
	for i := range c.Shared.Rules {
		r := &c.Shared.Rules[i]
		if r.Action == "redirect" && !c.places.under(indexed("shared.rules", i)+".status") {
			r.Status = 302
		}
		for k, network := range r.AllowClients {
			if p, ok := parsePrefix(network); ok {
				r.AllowClients[k] = p.String()
			}
		}
	}
}

// cause removes the operation and the name from an error of package os.
func cause(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fs.ErrNotExist
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
