package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// maxStatusWorkers limits the workers in the status of a standalone replica.
const maxStatusWorkers = 10

// isStandalone reports whether the replica has no cluster listener, so that roles, votes and lag mean nothing.
// With zones, the table of replicas is still needed to show its zone.
func isStandalone(s *api.Status) bool {
	return len(s.Replicas) == 1 && s.Replica.Addresses.Cluster == "" && s.Zones == nil
}

// isStartupEvent reports whether a replica records the event to set up its log.
func isStartupEvent(op string) bool { return op == fsm.EventForm || op == fsm.OpSchema.String() }

// printStandalone replaces the table of replicas.
func printStandalone(w io.Writer, s *api.Status) {
	r := s.Replicas[0]
	fmt.Fprintf(w, "Replica %s, version %s, traffic on %s.\n", r.Name, textfmt.Dash(r.Version), describeTrafficAddresses(r))
	printReplicaStopAdvice(w, s)
	if s.Workers.Total == 0 {
		printRegistrationAdvice(w, s.Replica.Addresses)
	}
}

// printFirstWorkers lists the workers below the status of a standalone replica.
func printFirstWorkers(w io.Writer, workers []api.Worker, c textfmt.Colour) {
	if len(workers) == 0 {
		return
	}
	slices.SortFunc(workers, func(a, b api.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	t := textfmt.Table{Head: []string{"WORKER", "ADDRESS", "STATUS"}}
	for _, x := range workers[:min(len(workers), maxStatusWorkers)] {
		t.Add(x.Route, x.Address(), view.ColourStatus(x.ShownStatus(), c))
	}
	fmt.Fprintln(w)
	t.Print(w)
	if more := len(workers) - maxStatusWorkers; more > 0 {
		fmt.Fprintf(w, "and %d more; see quorate workers\n", more)
	}
}
