// Package scoring compares what clients saw of an event behind several load balancers, and formats
// the result. The suite in cmd/quorate/e2e/scorecard supplies the figures, and
// docs/internals/scorecard-method.md describes the method.
package scoring
