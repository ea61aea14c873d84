package control

import "github.com/quorate/quorate/fsm"

var (
	AppCommands          = appCommands
	LimitToSite          = limitToSite
	OverridePlan         = overridePlan
	PlanMove             = planMove
	RequestedLiveVersion = requestedLiveVersion
	RequestedRollout     = requestedRollout
	ResolveApplication   = resolveApplication
	ResolveIntent        = resolveIntent
	ResolveRoute         = resolveRoute
	RolloutHint          = rolloutHint
)

// CheckDeployScope returns why a command is beyond a balancer, or "".
func CheckDeployScope(st *fsm.State, balancer string, c *fsm.Command) string {
	return deployScope{state: st, balancer: balancer}.checkCommand(c)
}
