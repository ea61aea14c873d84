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

// Source specifies the inputs of a configuration. In order of increasing precedence, they are the
// defaults, File, Env and Set.
type Source struct {
	File string   // path of the YAML file, or ""
	Env  []string // KEY=VALUE as from os.Environ; unrelated variables are ignored
	Set  []string // KEY=VALUE, as --set takes them
}

const dirWithout = "./quorate-data" // the data directory if there is no file

// Load reads and validates a configuration. If the file cannot be read, the error wraps the cause.
// All problems with the contents are returned together as an Errors. Relative paths are resolved
// against the working directory.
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

// LoadShared reads only the `shared` section of a configuration. name identifies the text in
// errors.
func LoadShared(name string, text []byte) (*Config, error) {
	return newLoader(name).shared(text)
}

// LoadSent is like LoadShared, but for text received from another host. It rejects references to
// files.
func LoadSent(name string, text []byte) (*Config, error) {
	l := newLoader(name)
	l.sent = true
	return l.shared(text)
}

// WrongBeside lists the invalid values outside the `shared` section. It checks each value in
// isolation, and does not read referenced files.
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

// finish validates the configuration and returns it, or its errors.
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

// A loader holds the state of one call to Load.
type loader struct {
	config *Config
	errs   Errors
	bad    *places // the keys that have errors
	size   expansion

	misspelled []string // keys that an unknown key probably stands for

	sent bool // the text came from another host, so files must not be read
}

// fail adds an error for the value at path, unless that value already has an error from the same
// position.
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

// applyDerivedDefaults sets the defaults that depend on other values.
func (l *loader) settle() {
	c := l.config
	for _, key := range l.misspelled {
		if !c.places.under(key) { // the key is missing, which the error about the misspelled key already explains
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

// unwrapPathError strips the operation and the path from an error of package os.
func cause(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fs.ErrNotExist
	}
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
