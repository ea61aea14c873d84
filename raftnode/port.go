package raftnode

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// openPort opens the cluster port. It accepts nothing before runPort.
func (r *Replica) openPort() error {
	creds := r.c.Credentials
	if creds == nil {
		var err error
		if creds, err = NewCredentials(r.id, r.c.Secrets); err != nil {
			return err
		}
	}
	answers := r.handler()
	if r.c.answers != nil {
		answers = r.c.answers(answers)
	}
	port, err := transport.Open(transport.Config{
		Self:    r.hello,
		Network: r.c.Network,
		Listen:  r.c.Listen,
		Creds:   creds,
		Handler: answers,
		Lookup:  r.roster.lookup,
		Admit:   r.admit,
		Refused: func(h transport.Hello, err error) { r.refusals.tell(h.ID, h.Name, h.Address, err) },
		Log:     r.log,
	})
	if err != nil {
		return err
	}
	r.port = port
	r.secrets.Store(&r.c.Secrets)
	r.Advertise(r.c.Advertise)
	return nil
}

// runPort accepts until ctx ends.
func (r *Replica) runPort(ctx context.Context) {
	if err := r.port.Run(ctx); err != nil {
		r.fail(err) // another live replica has this id: one of the two must go
	}
}

// Address is where the others reach this replica's cluster port, "" if it is standalone.
func (r *Replica) Address() string {
	if at := r.address.Load(); at != nil {
		return *at
	}
	return ""
}

// Advertise changes what the others are told, as Config.Advertise does at the start.
func (r *Replica) Advertise(host string) {
	at := advertised(r.port.Addr().String(), host)
	r.address.Store(&at)
}

// hello is what this replica says of itself at the beginning of each connection.
func (r *Replica) hello() transport.Hello {
	return transport.Hello{
		ID:        r.id,
		Name:      r.c.Name,
		ClusterID: r.clusterBegun(),
		Version:   r.c.Version,
		Schema:    fsm.SchemaVersion,
		Address:   r.Address(),
	}
}

// clusterBegun is the id of the cluster that this replica belongs to. A cluster that was
// formed but has no first command yet counts, too: even then this replica's log must not be
// mixed with that of another cluster.
func (r *Replica) clusterBegun() string {
	is, servers := r.home.get(), r.servers()
	if is.ClusterID != "" || is.Promise == nil || len(servers) == 0 {
		return is.ClusterID
	}
	for _, s := range servers {
		if !slices.Contains(is.Promise.Replicas, string(s.ID)) {
			return "" // added to another one before its promise was dropped
		}
	}
	return is.Promise.ClusterID
}

// admit refuses a caller that the cluster has removed, and one that uses this replica's name
// without having a right to it.
func (r *Replica) admit(h transport.Hello) error {
	mine := r.home.get().ClusterID
	switch {
	case r.machine.Committed().State.Barred(h.ID): // not by the boot state: that may have removals that never committed
		return fmt.Errorf("%w: delete its data directory to rejoin", ErrRemoved)
	case h.Name == r.c.Name && h.ClusterID == "" && (mine != "" || r.id < h.ID):
		return fmt.Errorf("replica.name: %s is %w (%s)", h.Name, ErrNameTaken, r.Address())
	}
	return nil
}

// advertised is the cluster address the others are told.
func advertised(listening, advertise string) string {
	if advertise == "" {
		return listening
	}
	if _, _, err := net.SplitHostPort(advertise); err == nil {
		return advertise
	}
	_, port, _ := net.SplitHostPort(listening)
	return net.JoinHostPort(advertise, port)
}

// cutOff ends the connections of the replicas that e removes. They get no new ones.
func (r *Replica) cutOff(e fsm.Entry) {
	for i := range e.Commands {
		if c := &e.Commands[i]; c.Op == fsm.OpBar && r.port != nil && c.ReplicaID != r.id {
			r.port.Disconnect(c.ReplicaID)
		}
	}
}
