package ruletext

// RegisteredBalancer is the field of a condition that tests the registered application of a request's path.
const RegisteredBalancer = "registered_balancer"
