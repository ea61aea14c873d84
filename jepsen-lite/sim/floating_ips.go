package sim

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// floatingAddresses is the value of shared.floating_ips in runs with the floating IP workload.
var floatingAddresses = []string{"192.0.2.10", "2001:db8::10"}

// wildcardListener stands in for the traffic listener. The agent reads only its address.
type wildcardListener struct{ net.Listener }

func (wildcardListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6zero, Port: 80} }

// openFloatingIPs creates the agent as cmd/quorate/app/server does.
func (p *process) openFloatingIPs(r *Replica) {
	p.floating = p.host.NewAgent(floatingip.Config{
		Name:         r.Name,
		DrainTimeout: 10 * time.Second,
		Traffic:      []net.Listener{wildcardListener{}},
		Log:          r.Log,
		Cluster: func() floatingip.Cluster {
			records := p.node.State().State.FloatingIPs()
			if len(records) == 0 {
				return floatingip.Cluster{}
			}
			return floatingip.Cluster{Records: records, PeerIDs: p.node.OtherMembers(), Ready: !p.node.IsRemoved(), HasLeader: p.node.HasLeader()}
		},
		Exchange: func(ctx context.Context, id string, own floatingip.Status) (theirs floatingip.Status, err error) {
			err = p.node.ExchangeFloating(ctx, id, own, &theirs)
			return theirs, err
		},
		Propose: func(ctx context.Context, c fsm.Command) error {
			c.Origin, c.Replica, c.Source = fsm.FromSystem, r.Name, "system"
			_, _, err := p.node.Propose(ctx, c)
			return err
		},
		Drain:    func(netip.Addr, time.Time) {},
		EndDrain: func(netip.Addr, bool) {},
	})
}

func (p *process) receiveFloatingStatus(peerID string, body json.RawMessage) (any, error) {
	var status floatingip.Status
	if err := json.Unmarshal(body, &status); err != nil {
		return nil, err
	}
	return p.floating.Receive(peerID, status), nil
}

// baseSettings returns the settings from which every settings change in this run starts.
func (sr *simRunner) baseSettings() fsm.Settings {
	s := fsm.DefaultSettings()
	if sr.env.floatingIPs {
		s.FloatingIPs = floatingAddresses
	}
	return s
}

// startFloatingIPs configures the addresses and starts to record their holders.
func (sr *simRunner) startFloatingIPs(ctx context.Context) error {
	err := sr.poll(ctx, stepTimeout, func() error { // a new cluster first has to activate the log schema
		c := fsm.Command{Op: fsm.OpSettings, Settings: new(sr.baseSettings())}
		if sr.sendOperatorCommand(ctx, sr.replicas[0], "settings", c) != history.OK {
			return errors.New("the cluster does not accept shared.floating_ips")
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, address := range floatingAddresses {
		sr.workload.Go(func() { sr.watchHolders(address) })
	}
	return nil
}

// holdersOf returns the running replicas whose hosts have the address, and the one among them that
// clients reach, if any. It inspects the simulated hosts, not the agents' status.
func (sr *simRunner) holdersOf(address string) (names []string, reached *Replica) {
	for _, r := range sr.runningReplicas() {
		if holds, cached := r.segmentHost.Observe(netip.MustParseAddr(address)); holds {
			names = append(names, r.Name)
			if cached {
				reached = r
			}
		}
	}
	return names, reached
}

// watchHolders records the holders of an address until the workload stops. If the address does not
// have exactly one holder then, it continues until it has, or until the check is certain to fail.
func (sr *simRunner) watchHolders(address string) {
	const interval = 10 * time.Millisecond
	period := history.Operation{Kind: history.Holders, What: address, Began: time.Now()}
	observe := func() (settled bool) {
		names, reached := sr.holdersOf(address)
		next := history.Operation{Kind: history.Holders, What: address, Saw: strings.Join(names, " "), Began: time.Now()}
		if reached != nil {
			next.Via = reached.Name
		}
		if len(sr.runningReplicas()) == 0 {
			next.Note = history.AllDown
		}
		if period.Ended = next.Began; next.Saw != period.Saw || next.Via != period.Via || next.Note != period.Note {
			sr.record.Add(period)
			period, period.Ended = next, next.Began
		}
		return len(names) == 1 && reached != nil
	}
	for sr.workload.Pause(interval) {
		observe()
	}
	for end := time.Now().Add(check.MaxWithoutHolder + time.Second); !observe() && time.Now().Before(end); {
		time.Sleep(interval)
	}
	sr.record.Add(period)
}

// includesFloatingFault reports whether one of the named faults needs the floating IP workload.
func includesFloatingFault(names []string) bool {
	return slices.ContainsFunc(floatingFaults, func(f Fault) bool { return slices.Contains(names, f.Name) })
}
