package config

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"os"
	"reflect"
	"slices"

	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/oserr"
)

// Source specifies the inputs of a configuration. In order of increasing precedence, they are the
// defaults, File, Env and Set.
type Source struct {
	File string   // path of the YAML file, or ""
	Env  []string // KEY=VALUE as from os.Environ; unrelated variables are ignored
	Set  []string // KEY=VALUE arguments of the --set flags

	// NoFiles skips the checks of the hosts' secrets, certificates and directories, which another machine lacks.
	NoFiles bool
}

const dataDirWithoutFile = "./quorate-data" // default data directory if there is no configuration file

// Load reads and validates a configuration. If the file cannot be read, the error wraps the cause.
// All problems with the contents are returned together as an Errors. Relative paths are resolved
// against the working directory.
func Load(s Source) (*Config, error) {
	l := newLoader(s.File)
	l.noFiles = s.NoFiles
	root := reflect.ValueOf(l.cfg).Elem()
	setDefaults(root)
	l.cfg.Replica.DataDir = fsutil.DefaultDataDir()
	if s.File == "" {
		l.cfg.Replica.DataDir = dataDirWithoutFile
	} else if err := l.decodeFile(root, s.File); err != nil {
		return nil, err
	}
	l.applyEnv(root, s.Env)
	l.applyFlags(root, s.Set)
	return l.finish(root)
}

// LoadShared reads only the `shared` section of a configuration. name identifies the text in
// errors. It ignores mistakes in other sections, unless they can hide shared settings.
func LoadShared(name string, text []byte) (*Config, error) {
	return newLoader(name).loadShared(text)
}

// LoadSent is like LoadShared, but for text received from another host. It rejects references to
// files.
func LoadSent(name string, text []byte) (*Config, error) {
	l := newLoader(name)
	l.sent = true
	return l.loadShared(text)
}

// WrongBeside lists the invalid values outside the `shared` section, which LoadShared and LoadSent
// tolerate. They check each value in isolation, and do not read referenced files.
func (c *Config) WrongBeside() []Error { return c.wrongBeside }

// LoadAdmin reads only the admin section, which a client needs to find the replica. It neither validates the
// section nor reads the files that it names, and it ignores mistakes in other sections.
func LoadAdmin(s Source) (Admin, error) {
	l := newLoader(s.File)
	l.sent = true
	l.omitsShared = true
	root := reflect.ValueOf(l.cfg).Elem()
	setDefaults(root)
	if s.File != "" {
		if err := l.decodeFile(root, s.File); err != nil {
			return Admin{}, err
		}
	}
	l.applyEnv(root, s.Env)
	l.applyFlags(root, s.Set)
	l.errs.List = slices.DeleteFunc(l.errs.List, func(e Error) bool { return e.Key != "" && !isAtOrBelow(e.Key, "admin") })
	if len(l.errs.List) > 0 {
		l.errs.sort()
		return Admin{}, l.errs
	}
	return l.cfg.Admin, nil
}

func (l *loader) loadShared(text []byte) (*Config, error) {
	root := reflect.ValueOf(l.cfg).Elem()
	setDefaults(root)
	l.onlyShared = true
	l.decodeText(root, text)
	return l.finish(root)
}

func newLoader(file string) *loader {
	return &loader{
		cfg:  &Config{file: file, positions: &positionTree{}},
		errs: Errors{File: file},
		bad:  &positionTree{},
		file: file,
	}
}

// finish validates the configuration and returns it, or its errors.
func (l *loader) finish(root reflect.Value) (*Config, error) {
	l.applyDerivedDefaults()
	l.readPages()
	l.validate(root)
	if len(l.errs.List) > 0 {
		l.errs.sort()
		return nil, l.errs
	}
	return l.cfg, nil
}

// A loader holds the state of one call to Load.
type loader struct {
	cfg  *Config
	errs Errors
	bad  *positionTree // the keys that have errors
	size expansion

	file       string // the file that is being decoded
	fileNumber int64  // how many files of a directory precede it
	teams      []team // see LoadDirectory

	misspelled []string // valid keys that the user probably meant when writing an unknown key
	skipped    []skippedKey

	onlyShared  bool // see LoadShared
	omitsShared bool // see LoadAdmin
	sent        bool // the text came from another host, so files must not be read
	noFiles     bool // see Source.NoFiles
}

// fail adds an error for the value at path, unless that value already has an error from the same
// position.
func (l *loader) fail(at position, path, value, rule, advice string) {
	if before := l.bad.get(path); before != nil && before.place == at.place {
		return
	}
	l.bad.set(path, at)
	l.report(at, path, value, rule, advice)
}

// report adds an error without marking the value at path as invalid, so that value is still checked.
func (l *loader) report(at position, path, value, rule, advice string) {
	if len(l.errs.List) == maxErrors {
		l.failWhole(position{place: cmp.Or(l.errs.File, "configuration"), order: math.MaxInt64}, "too many errors: the remaining errors are not listed")
	}
	if len(l.errs.List) > maxErrors {
		return
	}
	value = maskQuotedValue(path, value)
	if advice == "" {
		advice = cmp.Or(describeLookalike(path), describeLookalike(value))
	}
	l.errs.List = append(l.errs.List, Error{Place: at.place, Key: path, Value: value, Rule: rule, Advice: advice, order: at.order})
}

// applyDerivedDefaults sets the defaults that depend on other values.
func (l *loader) applyDerivedDefaults() {
	c := l.cfg
	for _, key := range l.misspelled {
		if !c.positions.contains(key) { // suppress errors about the missing key: the misspelling is already reported
			l.bad.set(key, position{})
		}
	}
	c.Log.Output = canonicalOutput(c.Log.Output)
	c.AccessLog.Output = canonicalOutput(c.AccessLog.Output)
	if c.Replica.Name == "" {
		name, err := os.Hostname()
		if err != nil {
			l.fail(c.positions.find("replica.name"), "replica.name", "", "cannot determine the host name: "+err.Error(), "set replica.name")
		}
		c.Replica.Name = name
	}
	for i := range c.Shared.Rules {
		r := &c.Shared.Rules[i]
		if r.Status != r.defaultStatus() && !c.positions.contains(indexPath("shared.rules", i)+".status") {
			r.Status = r.defaultStatus()
		}
		for k, network := range r.AllowClients {
			if p, ok := parsePrefix(network); ok {
				r.AllowClients[k] = p.String()
			}
		}
	}
}

// unwrapPathError strips the operation and the path from an error of package os.
func unwrapPathError(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fs.ErrNotExist
	}
	return oserr.WithoutPath(err)
}
