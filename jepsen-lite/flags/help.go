package flags

// commandHelp holds the summary of each command and the arguments of an example invocation.
var commandHelp = map[string]struct{ summary, example string }{
	"smoke":     {"Run a short test with many faults (about 5 minutes)", "smoke --program bin/quorate"},
	"run":       {"Run a test with the given duration and faults", "run --for 10m --faults kill-all,freeze"},
	"sim":       {"Run many seeded simulations in virtual time", "sim --seeds 1000 --faults kill-all,cut-pair"},
	"check":     {"Check a recorded run again, without starting a cluster", "check results"},
	"self-test": {"Verify that the checks detect planted bugs", "self-test --bug same-id"},
	"list":      {"List the faults, checks and planted bugs", "list"},
}

// Summary returns the one-line description of a command.
func Summary(command string) string { return commandHelp[command].summary }
