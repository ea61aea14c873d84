package mcmp

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// A confirmation is a registration that has been requested only to learn whether a path still has a running
// version. The request is in the state, so that only one replica rejects a STATUS, and the others keep receiving
// the worker's messages.
type confirmation struct {
	// wasEnabled has the contexts that the worker had not stopped at the time of the request. If one is stopped or
	// disabled now, a script or an operator has done that, and the registration must not undo it.
	wasEnabled map[contextName]bool

	node      *fsm.Node // the instance that has received the request
	checked   int64     // see belief.checked
	requested time.Time
}

// An inventory is what a registration in progress has revealed about the versions of its contexts.
type inventory struct {
	shown             *fsm.Node            // the worker according to INFO, or nil
	running           map[contextName]bool // the contexts that it has enabled
	hasStoppedVersion bool
	confirmation      confirmation // zero for an ordinary registration
}

// A versionDialog is what a connection has revealed about the parallel versions of one route.
type versionDialog struct {
	inventory         *inventory // nil outside a registration
	hasRemovedVersion bool       // since the last STATUS
	pendingRequest    int64      // the result of pendingRequestOf after the last STATUS
}

func (x *sender) versions() versionDialog { return x.from.versions[x.route] }

func (x *sender) setVersions(change func(*versionDialog)) {
	v := x.versions()
	change(&v)
	if x.from.versions == nil || len(x.from.versions) > maxEngines {
		x.from.versions = map[fsm.JVMRoute]versionDialog{}
	}
	x.from.versions[x.route] = v
}

// pendingRequestOf identifies the latest request to confirm a stop on n, which can be nil. It returns 0 if there is
// nothing to confirm.
func pendingRequestOf(n *fsm.Node) (latest int64) {
	if n != nil {
		eachContext([]*fsm.Node{n}, func(_ int, _ *fsm.Node, _ *fsm.VHost, c *fsm.Context) { latest = max(latest, c.Unconfirmed) })
	}
	return latest
}

// requestConfirmation makes the next STATUS of n fail, at whichever replica it arrives.
func (s *Server) requestConfirmation(ctx context.Context, x *sender, n *fsm.Node) error {
	c := fsm.RequestRegistration(n)
	c.Source = x.source
	err := s.commitOwn(ctx, c)
	if errors.Is(err, ErrNoLeader) {
		return s.applyLocally(c)
	}
	return err
}

// repeatRequest repeats a request that is still pending after a status interval, because the rejection was lost or
// its replica has failed.
func (s *Server) repeatRequest(ctx context.Context, x *sender, request int64) error {
	s.readState(ctx) // the worker confirms through another replica just before it sends STATUS to this one
	n := localstate.Live(s.cfg.Local(), x.route)
	if pendingRequestOf(n) != request {
		return nil
	}
	return s.requestConfirmation(ctx, x, n)
}

// handleVersionedStatus is like handleStatus, but also ends an inventory or starts a confirmation.
func (s *Server) handleVersionedStatus(ctx context.Context, x *sender, m Message) (reply, error) {
	if x.from == nil {
		return s.handleStatus(ctx, x, m)
	}
	v := x.versions()
	n := localstate.Live(s.cfg.Local(), x.route)
	var err error
	switch {
	case v.inventory != nil:
		err = s.finishInventory(ctx, x, v.inventory)
	case v.pendingRequest != 0 && v.pendingRequest == pendingRequestOf(n):
		err = s.repeatRequest(ctx, x, v.pendingRequest)
	}
	if err != nil {
		return reply{}, err
	}
	rep, err := s.handleStatus(ctx, x, m)
	n = localstate.Live(s.cfg.Local(), x.route)
	pending := pendingRequestOf(n)
	needsConfirmation := pending != 0 || v.hasRemovedVersion
	if needsConfirmation && isRejection(err) && localstate.SameInstance(x.node, n) {
		s.expectConfirmation(x, n)
	}
	x.setVersions(func(v *versionDialog) { *v = versionDialog{pendingRequest: pending} })
	return rep, err
}

// expectConfirmation records that the next registration of n is a confirmation, unless it also has another purpose.
func (s *Server) expectConfirmation(x *sender, n *fsm.Node) {
	if x.unconfirmed || s.registrations.get(x.route).isRequested {
		return
	}
	expected := confirmation{wasEnabled: map[contextName]bool{}, node: x.node, checked: x.checked, requested: time.Now()}
	for _, c := range x.contexts {
		stored := n.AsRegistered().Context(c.aliases[0], c.path)
		expected.wasEnabled[contextName{c.aliases[0], c.path}] = c.status == fsm.Enabled || mayRun(stored)
	}
	s.registrations.update(x.route, func(known *registration) { known.confirmation = expected })
}

// startInventory is called after the CONFIG of a registration.
func (s *Server) startInventory(x *sender) {
	started := &inventory{shown: localstate.Live(x.from.info, x.route), running: map[contextName]bool{}}
	known := s.registrations.get(x.route)
	expected := known.confirmation
	period := max(s.lastSeen.forRoute(x.route, time.Now()).Period, defaultPeriod)
	isTimely := time.Since(expected.requested) < 2*period
	hasNewDoubt := max(known.doubt, s.cfg.PeerDoubt(x.route)) > expected.checked
	if isTimely && !hasNewDoubt && localstate.SameInstance(expected.node, x.node) {
		started.confirmation = expected
	}
	s.registrations.update(x.route, func(known *registration) { known.confirmation = confirmation{} })
	x.setVersions(func(v *versionDialog) { v.inventory = started })
}

// finishInventory completes the unconfirmed stops that INFO has shown, unless a version has turned out to run.
//
// If the registration has confirmed one path and stopped another, the next one would do the opposite, and so on.
// The first path therefore becomes unconfirmed again, so that the next registration enables both.
func (s *Server) finishInventory(ctx context.Context, x *sender, finished *inventory) error {
	n := localstate.Live(s.cfg.Local(), x.route)
	if n == nil || pendingRequestOf(finished.shown) == 0 {
		return nil
	}
	needsAnother := finished.hasStoppedVersion && pendingRequestOf(n) != 0
	var stops []fsm.Command
	for _, v := range finished.shown.AsRegistered().VHosts {
		final := fsm.Command{Op: fsm.OpStop, Origin: fsm.FromWorker, Replica: s.cfg.Name, Source: x.source, Route: x.route, Aliases: v.Aliases}
		repeated := final
		repeated.SetForOneVersion()
		for _, c := range v.Contexts {
			if c.Unconfirmed == 0 || len(v.Aliases) == 0 {
				continue
			}
			current := n.AsRegistered().Context(v.Aliases[0], c.Path)
			runs := finished.running[contextName{v.Aliases[0], c.Path}]
			switch {
			case current == nil:
			case !runs && current.Unconfirmed != 0:
				final.Contexts = append(final.Contexts, c.Path)
			case runs && needsAnother && current.Status == fsm.Enabled:
				repeated.Contexts = append(repeated.Contexts, c.Path)
			}
		}
		stops = append(stops, final, repeated)
	}
	for _, c := range stops {
		if len(c.Contexts) == 0 {
			continue
		}
		rand.Read(c.ID[:])
		_, err := s.handleApp(ctx, x, c)
		if err != nil {
			return err
		}
	}
	return nil
}
