// Package company tests that the teams of a company can share one cluster. It has only tests.
//
// A scenario is a random layout of sites and workers, and a random sequence of steps by operators and
// workers. Each step acts on the real CLI, admin API, state machine and routing table, in one process, and
// on a model of what the manual promises. After each step, visitors with cookies request every application:
//
//   - New visitors reach exactly the workers that are in service, and never a version that is not live.
//   - Another application's cookies change nothing.
//   - A session stays on its worker, or fails over within its domain.
//
// A step changes the model only for what it names, and only if its command succeeds. An effect on a
// neighbor, or a false success, is therefore a violation. The test shrinks one scenario for each kind of
// violation, and prints its commands.
//
// A second test, in isolation_test.go, declares random sites. Its workers register any alias, path and cookie
// name, also without a quorum, and no spelling of a request may reach the balancer of another site.
//
// A third test, in hazards_test.go, adds and replaces the hosts of sites that share balancers, beside workers with
// several virtual hosts and stray ones. It checks which changes are refused, and what the status reports.
//
// The model must not call the product. Where it cannot promise a result, it names one of the exceptions in
// exceptions_test.go. Add a kind of site in layout_test.go, and a command in scenario_test.go.
//
//	go test ./test/company -v -sequences 20000 -first-seed 1
package company
