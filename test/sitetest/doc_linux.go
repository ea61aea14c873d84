//go:build check

// Package sitetest runs replicas and real workers in the sites of package sitenet, and checks how
// they recover from a partition. The suites for sites and zones, and the scorecard, use it.
package sitetest
