// Command suites selects, runs and records the test suites that .ci/suites.yaml describes. It
// works in the root of the repository, and make calls it:
//
//	suites run SUITE           make suite          runs the commands of one suite
//	suites gate [SUITE...]     make gate           runs the short forms, and resumes an earlier run
//	suites check [SUITE...]    make check          runs the full forms
//	suites soak [SUITE...]     make soak           runs the full forms of the soak-* suites
//	suites changed [COMMIT]    make check-changed  runs the suites that a change needs
//	suites needed [COMMIT]                         only lists them
//	suites list                make suites         lists the suites and their latest successful runs
//	suites record SUITE UNIX-TIME VERSION          ends the recipe of a target such as test
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := dispatch(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func dispatch(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New("usage: suites run|gate|check|soak|changed|needed|list|record")
	}
	command, args := args[0], args[1:]
	if command == "record" {
		return recordTarget(args)
	}

	c, err := readCatalog(catalogFile)
	if err != nil {
		return err
	}
	switch command {
	case "run":
		return runNamed(ctx, c, strings.Join(args, " "))
	case "list":
		c.printDescriptions(os.Stdout)
		fmt.Println()
		return printLatestRuns(os.Stdout, c.Suites)
	case "gate":
		return runGate(ctx, c, args)
	case "check", "soak":
		suites, err := c.choose(args, func(s suite) bool { return s.isInGate() && s.isSoak() == (command == "soak") })
		if err != nil {
			return err
		}
		return runSuites(ctx, suites, full, nil)
	case "changed", "needed":
		suites, leftOut, err := selectForChanges(os.Stdout, c, strings.Join(args, " "))
		if command == "changed" && len(suites) > 0 {
			err = runChanged(ctx, suites)
		}
		for _, s := range leftOut {
			fmt.Printf("Run make suite NAME=%s yourself: it %s.\n", s.Name, s.NotInGate)
		}
		return err
	}
	return fmt.Errorf("unknown command %q", command)
}

// runNamed runs the commands of one suite, and records that they have passed.
func runNamed(ctx context.Context, c *catalog, name string) error {
	if name == "" {
		return errors.New("name a suite, as in make suite NAME=smoke: make suites lists them")
	}
	s, found := c.findSuite(name)
	if !found {
		return fmt.Errorf("%s is not a suite: make suites lists them", name)
	}
	began := time.Now()
	tested, _ := currentVersion() // without Git, recordRun explains why there is no record
	cmd := newCommand(ctx, "bash", "-e", "-c", c.script(s), s.Name)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	err := cmd.Run()
	if err != nil {
		return fmt.Errorf("the suite %s has failed: %w", s.Name, err)
	}
	recordRun(s.Name, began, tested)
	return nil
}

// recordTarget records the run of a make target, given its name, and the time and version at its
// start. Outside a Git clone, the version is missing.
func recordTarget(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: suites record SUITE UNIX-TIME VERSION")
	}
	began, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return err
	}
	recordRun(args[0], time.Unix(began, 0), version(strings.Join(args[2:], "")))
	return nil
}

// runChanged runs the suites that a change needs.
func runChanged(ctx context.Context, suites []suite) error {
	f := short
	if isEnabled("FULL") {
		f = full
	}
	err := runSuites(ctx, suites, f, nil)
	if name := selectingVariable(); name != "" {
		fmt.Printf("This run may lack tests that the changes need, because %s is set.\n", name)
	}
	return err
}

// runGate runs the short forms of the named suites, or of all that belong to the gate. It skips
// those that have already passed at this commit.
func runGate(ctx context.Context, c *catalog, names []string) error {
	suites, err := c.choose(names, suite.isInGate)
	if err != nil {
		return err
	}
	tested, err := currentVersion()
	if err != nil {
		return fmt.Errorf("the gate needs a Git clone, to identify what it tests: %w", err)
	}
	earlierRun := tested.earlierRun
	if isEnabled("FRESH") {
		earlierRun = nil
	}
	failure := runSuites(ctx, suites, short, earlierRun)

	var others []suite
	for _, s := range c.Suites {
		if !s.isInGate() {
			others = append(others, s)
		}
	}
	if len(others) > 0 {
		fmt.Println("\nThese suites are not steps of the gate:")
		failure = errors.Join(failure, printLatestRuns(os.Stdout, others))
	}
	if now, err := currentVersion(); err != nil || now != tested {
		return errors.Join(failure, fmt.Errorf("the checkout changed from %s to %s during the gate; run it again", tested, now))
	}
	if failure != nil {
		return fmt.Errorf("%w\nWithout FRESH=1, the same command resumes with the suites that have not passed at this commit", failure)
	}
	if name := selectingVariable(); name != "" {
		fmt.Printf("\nThe selected tests have passed. This run does not count for a release, because %s is set.\n", name)
		return nil
	}
	if len(names) > 0 {
		fmt.Printf("\nThe selected suites have passed at %s.\n", tested)
		return nil
	}
	fmt.Printf("\nAll %d suites of the gate have passed at %s.\n", len(suites), tested)
	return nil
}

// isEnabled reports whether a make variable such as FULL=1 is set.
func isEnabled(variable string) bool {
	value := os.Getenv(variable)
	return value != "" && value != "0"
}
