// Package feature lists the features of quorate that a run can enable, and selects them by seed.
// Runs with real processes and the simulation both use it.
package feature

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// The names of the features.
const (
	Rules            = "rules"
	Compression      = "compression"
	StaticWorkers    = "static-workers"
	AffinityCookies  = "affinity-cookies"
	TwoBalancers     = "two-balancers"
	Domains          = "domains"
	HealthChecks     = "application-checks"
	OutlierDetection = "outlier-detection"
	SlowStart        = "slow-start"
	Weights          = "weights"
)

// Feature is an optional part of the workload.
type Feature struct {
	Name, Text string
}

// All lists the features. Append new ones, so that a seed keeps the features that it had.
var All = []Feature{
	{Name: Rules, Text: "rules change headers and paths, redirect and reject"},
	{Name: Compression, Text: "a rule compresses responses"},
	{Name: StaticWorkers, Text: "static workers serve an application beside registered ones"},
	{Name: AffinityCookies, Text: "static workers rely on quorate's affinity cookie"},
	{Name: TwoBalancers, Text: "a rule sends testers to a second balancer"},
	{Name: Domains, Text: "the workers belong to two domains"},
	{Name: HealthChecks, Text: "the applications have health checks"},
	{Name: OutlierDetection, Text: "workers that return errors are ejected"},
	{Name: SlowStart, Text: "a returning worker's share rises gradually"},
	{Name: Weights, Text: "the operator overrides the weights of workers"},
}

// Set holds the names of the enabled features, in the order of All.
type Set []string

// Has reports whether the named feature is enabled.
func (s Set) Has(name string) bool { return slices.Contains(s, name) }

// String returns the set in the form that Select accepts.
func (s Set) String() string {
	if len(s) == 0 {
		return "none"
	}
	return strings.Join(s, ",")
}

// Every returns the set of all features.
func Every() (s Set) {
	for _, f := range All {
		s = append(s, f.Name)
	}
	return s
}

// stream separates the draws of Choose from the others that use the same seed.
const stream = 3000

// Choose returns the features that a seed enables. Each has a chance of two in three, so that any
// two of them meet in almost half of the runs.
func Choose(seed uint64) Set {
	rng := rand.New(rand.NewPCG(seed, stream))
	return slices.DeleteFunc(Every(), func(string) bool { return rng.IntN(3) == 0 })
}

// Select returns the features that the value of a --features flag specifies: "all", "none", a
// comma-separated list of names, or "" for those that the seed enables.
func Select(text string, seed uint64) (Set, error) {
	switch text {
	case "":
		return Choose(seed), nil
	case "all":
		return Every(), nil
	case "none":
		return nil, nil
	}
	var named Set
	for name := range strings.SplitSeq(text, ",") {
		if name = strings.TrimSpace(name); !Every().Has(name) {
			return nil, fmt.Errorf("unknown feature %q (see jepsen-lite list)", name)
		}
		named = append(named, name)
	}
	return slices.DeleteFunc(Every(), func(name string) bool { return !named.Has(name) }), nil
}
