package fsm

// PlanRestoreAsReleased is PlanRestore without the one intended difference from release 0.4.0: it also
// restores the rollouts and the drains of applications that have had a rollout since the backup.
func PlanRestoreAsReleased(s, backup *State, isRunning func(JVMRoute) bool) Restore {
	return s.planRestore(backup, isRunning, nil)
}
