package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// catalogFile explains its own fields.
const catalogFile = ".ci/suites.yaml"

// A catalog lists the suites, and the changes that need them.
type catalog struct {
	Definitions string // Bash code that precedes the commands of each suite
	Suites      []suite
	Changes     []rule
}

type suite struct {
	Name          string
	Description   string
	Run           string  // Bash commands
	Cores         float64 // the average use of its short form
	Alone         bool    // it needs an idle host
	NotInGate     string  `yaml:"not_in_gate"` // the reason
	TakesPackages bool    `yaml:"takes_packages"`

	packages string // the value of PACKAGES for one run, or "" for the suite's default
}

func (s suite) isInGate() bool { return s.NotInGate == "" }
func (s suite) isSoak() bool   { return strings.HasPrefix(s.Name, "soak-") }

// A rule names the suites that a change to some paths needs.
type rule struct {
	Subject string
	Paths   []string
	Suites  []string
}

func readCatalog(file string) (*catalog, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var c catalog
	decoder := yaml.NewDecoder(f)
	decoder.KnownFields(true)
	if err = decoder.Decode(&c); err == nil {
		err = c.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &c, nil
}

func (c *catalog) validate() error {
	for _, s := range c.Suites {
		if s.Cores <= 0 && !s.Alone {
			return fmt.Errorf("%s needs a positive number of cores, or alone: true", s.Name)
		}
		if s.Description == "" || s.Run == "" {
			return fmt.Errorf("%s needs a description, and commands to run", s.Name)
		}
	}
	for _, r := range c.Changes {
		for _, name := range r.Suites {
			if !c.hasSuite(name) {
				return fmt.Errorf("the change %q names %s, which is not among the suites", r.Subject, name)
			}
		}
	}
	return nil
}

func (c *catalog) findSuite(name string) (suite, bool) {
	for _, s := range c.Suites {
		if s.Name == name {
			return s, true
		}
	}
	return suite{}, false
}

func (c *catalog) hasSuite(name string) bool {
	_, found := c.findSuite(name)
	return found
}

// script returns the Bash script of a suite, which prints each command before it runs it.
func (c *catalog) script(s suite) string {
	return c.Definitions + "\nset -x\n" + s.Run
}

func (c *catalog) printDescriptions(out io.Writer) {
	for _, s := range c.Suites {
		fmt.Fprintf(out, "%-22s %s\n", s.Name, s.Description)
	}
}

// choose returns the named suites in the order of the catalog, or the default ones if there are no
// names. A plus sign separates names, like a space.
func (c *catalog) choose(names []string, isDefault func(suite) bool) ([]suite, error) {
	names = strings.Fields(strings.ReplaceAll(strings.Join(names, " "), "+", " "))
	for _, name := range names {
		if !c.hasSuite(name) {
			return nil, fmt.Errorf("STEPS names %s, which is not a suite: make suites lists them", name)
		}
	}
	var chosen []suite
	for _, s := range c.Suites {
		if slices.Contains(names, s.Name) || (len(names) == 0 && isDefault(s)) {
			chosen = append(chosen, s)
		}
	}
	return chosen, nil
}

func (r rule) matches(file string) bool {
	return slices.ContainsFunc(r.Paths, func(pattern string) bool { return matchPath(pattern, file) })
}

// matchPath reports whether a pattern of path.Match matches a file or one of its directories. A
// pattern that starts with **/ can do so at any depth.
func matchPath(pattern, file string) bool {
	pattern, atAnyDepth := strings.CutPrefix(pattern, "**/")
	length := strings.Count(pattern, "/") + 1
	elements := strings.Split(file, "/")
	for start := 0; start+length <= len(elements); start++ {
		if matched, _ := path.Match(pattern, path.Join(elements[start:start+length]...)); matched {
			return true
		}
		if !atAnyDepth {
			break
		}
	}
	return false
}
