package api

import "github.com/quorate/quorate/fsm"

// The roles of tokens. roleNone marks a route that requires no token.
const (
	RoleNone  = "none"
	RoleView  = "view"
	RoleDrain = "drain"
	RoleAdmin = "admin"

	// RoleDeploy reads what roleView can, and changes one balancer. It is not in roleRank, so that it
	// passes no check that does not name it. See deploy_scope.go.
	RoleDeploy = "deploy"
)

// RoleRank orders the roles. A role includes all permissions of the lower roles.
var RoleRank = map[string]int{RoleView: 1, RoleDrain: 2, RoleAdmin: 3}

// DisclosureFor returns how much a role learns of the values in rules and health checks. Every callback
// that can quote them takes the result. Those that take none show no value to any role.
func DisclosureFor(role string) fsm.Disclosure {
	if role == RoleAdmin {
		return fsm.OrdinaryValues
	}
	return fsm.NoValues
}
