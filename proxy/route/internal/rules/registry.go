package rules

import (
	"slices"

	"github.com/quorate/quorate/internal/ruletext"
)

// A Registry gives conditions access to the applications that workers have registered.
type Registry interface {
	// HasApplication reports whether a path belongs to an application of which the test accepts a balancer.
	HasApplication(host, path string, test BalancerTest) bool
}

// A BalancerTest selects balancers by name. The name is "" if it is unknown.
type BalancerTest interface {
	Accepts(name string) bool
}

func (c *condition) testsRegistry() bool { return c.Field == ruletext.RegisteredBalancer }

// testRegistry reports whether a condition on registered_balancer holds.
func (c *condition) testRegistry(registry Registry, host, path string) bool {
	isRegistered := registry != nil && registry.HasApplication(host, path, c)
	return isRegistered != c.Not
}

// TestsRegistry reports whether a condition of the rule depends on the registered applications.
func (r *Rule) TestsRegistry() bool {
	return slices.ContainsFunc(r.conditions, func(c condition) bool { return c.testsRegistry() })
}

// TestsRequest reports whether a condition of the rule depends only on the request.
func (r *Rule) TestsRequest() bool {
	return slices.ContainsFunc(r.conditions, func(c condition) bool { return !c.testsRegistry() })
}

// AcceptsRegistry reports whether the rule's conditions on the registered applications hold.
func (r *Rule) AcceptsRegistry(registry Registry, host, path string) bool {
	return !slices.ContainsFunc(r.conditions, func(c condition) bool { return c.testsRegistry() && !c.testRegistry(registry, host, path) })
}

// RegisteredRoute returns the rule of the action if it names no balancer, and applies because a registered
// application has the path. Otherwise it returns nil. Such a route also reaches the balancers that other rules
// name, but no static worker.
func (m *Matched) RegisteredRoute() *Rule {
	if m == nil || m.ruleForKey[keyAction] == nil || !m.ruleForKey[keyAction].routesToRegistered {
		return nil
	}
	return m.ruleForKey[keyAction]
}

// describeRegistered describes the state in which a condition on registered_balancer finds an application or none.
func (c *condition) describeRegistered(isFound bool) string {
	subject := "no registered application"
	if isFound {
		subject = "a registered application"
	}
	switch {
	case c.Equals != "":
		subject += " of balancer " + c.Equals
	case c.Regex != "":
		subject += " of a balancer that matches " + c.Regex
	}
	return subject + " has the path"
}
