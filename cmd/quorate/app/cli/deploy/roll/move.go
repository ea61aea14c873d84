package roll

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
)

// planMove determines the two balancers of a deployment that moves its workers. A run that continues a move
// has the same ones, or swaps them to go back.
func (d *Deployment) planMove() error {
	if d.takesOver() && d.earlier != nil && d.earlier.ToBalancer != "" {
		d.ToBalancer = cmp.Or(d.ToBalancer, d.earlier.ToBalancer)
		if d.ToBalancer == d.earlier.Balancer {
			d.balancers = []string{d.earlier.ToBalancer}
		}
	}
	switch {
	case d.ToBalancer == "" || len(d.balancers) == 0: // plan reports that there is no worker
		return nil
	case len(d.balancers) > 1:
		return d.ambiguityError(d.balancers)
	case d.balancers[0] == d.ToBalancer:
		return fmt.Errorf("--to-balancer: %s is already in the balancer %s; omit the flag", d.Application, d.ToBalancer)
	}
	d.source = d.balancers[0]
	return nil
}

// withoutDestination removes the destination of a move from a list of several balancers.
func (d *Deployment) withoutDestination(balancers []string) []string {
	if len(balancers) == 1 {
		return balancers
	}
	return slices.DeleteFunc(balancers, func(name string) bool { return name == d.ToBalancer })
}

// homeOf returns the balancer whose requests a worker serves. Those that the deployment has moved still serve the source.
func (d *Deployment) homeOf(w *api.Worker) string {
	takesPart := d.workers[w.Route] != nil || slices.Contains(d.Workers, w.Route)
	if d.source != "" && w.Balancer == d.ToBalancer && takesPart {
		return d.source
	}
	return w.Balancer
}

// A balancerError names a worker that has returned in an unexpected balancer.
type balancerError struct{ worker, got, want string }

func (e balancerError) Error() string {
	return fmt.Sprintf("%s has returned in the balancer %s instead of %s", e.worker, e.got, e.want)
}

// checkBalancer returns an error if w, whose record x can be nil, is in the wrong balancer after its command.
func (d *Deployment) checkBalancer(w *worker, x *api.Worker) error {
	want := cmp.Or(d.ToBalancer, w.balancer)
	if want == "" && len(d.balancers) == 1 {
		want = d.balancers[0]
	}
	mayLeave := d.ToBalancer == "" && slices.Contains(d.Expendable, d.path())
	isMisplaced := x != nil && want != "" && x.Balancer != want
	if !isMisplaced || mayLeave {
		return nil
	}
	return balancerError{w.Route, x.Balancer, want}
}

// movingTo returns the operator's invocation with another destination, for the advice.
func (d *Deployment) movingTo(balancer string) *Deployment {
	other := &Deployment{Options: d.Options, Invocation: d.Invocation}
	other.ToBalancer = balancer
	return other
}

// offerMove returns the ways to announce a move, or to undo one, after a failure.
func (d *Deployment) offerMove(failure error) (text string) {
	if e, ok := errors.AsType[balancerError](failure); ok && e.got != d.source {
		text = offer("To move all workers to "+e.got, d.movingTo(e.got).rollCommand("--resume"))
	}
	if d.source != "" {
		text += offer("To move the workers back, give your script their former balancer", d.movingTo(d.source).rollCommand("--start-over"))
	}
	return text
}
