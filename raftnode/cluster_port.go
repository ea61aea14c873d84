package raftnode

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/hostport"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// openPort binds the cluster port. No connections are accepted until runPort is called.
func (r *Replica) openPort() error {
	creds := r.cfg.Credentials
	if creds == nil {
		var err error
		if creds, err = NewCredentials(r.id, r.cfg.Secrets); err != nil {
			return err
		}
	}
	answers := r.rpcHandler()
	if r.cfg.wrapHandler != nil {
		answers = r.cfg.wrapHandler(answers)
	}
	port, err := transport.Open(transport.Config{
		Self:    r.localHello,
		Network: r.cfg.Network,
		Listen:  r.cfg.Listen,
		Creds:   creds,
		Handler: answers,
		Lookup:  r.peers.lookupAddress,
		Admit:   r.admitPeer,
		Refused: func(h transport.Hello, err error) { r.refusals.logOnce(h.ID, h.Name, h.Address, err) },
		Log:     r.log,
	})
	if err != nil {
		return err
	}
	r.port = port
	r.secrets.Store(&r.cfg.Secrets)
	r.Advertise(r.cfg.Advertise)
	return nil
}

// runPort accepts connections until ctx is done.
func (r *Replica) runPort(ctx context.Context) {
	if err := r.port.Run(ctx); err != nil {
		r.fail(err) // another live replica has the same ID, so one of the two must exit
	}
}

// Address returns the advertised address of the cluster port, or "" for a standalone replica.
func (r *Replica) Address() string {
	if at := r.address.Load(); at != nil {
		return *at
	}
	return ""
}

// Advertise changes the advertised address. host has the same format as Config.Advertise.
func (r *Replica) Advertise(host string) {
	at := hostport.Advertised(r.port.Addr().String(), host)
	r.address.Store(&at)
}

// localHello returns the handshake message that this replica sends on each connection.
func (r *Replica) localHello() transport.Hello {
	return transport.Hello{
		ID:        r.id,
		Name:      r.cfg.Name,
		ClusterID: r.effectiveClusterID(),
		Version:   r.cfg.Version,
		Schema:    fsm.SchemaVersion,
		Address:   r.Address(),
	}
}

// effectiveClusterID returns the ID of this replica's cluster. Unlike ClusterID, it also covers a
// cluster that has been bootstrapped but has not committed its first command, because even that log
// must not be mixed with another cluster's.
func (r *Replica) effectiveClusterID() string {
	is, servers := r.dataDir.Identity(), r.servers()
	if is.ClusterID != "" || is.Promise == nil || len(servers) == 0 {
		return is.ClusterID
	}
	for _, s := range servers {
		if !slices.Contains(is.Promise.Replicas, string(s.ID)) {
			return "" // another cluster added this replica before it dropped its promise
		}
	}
	return is.Promise.ClusterID
}

// admitPeer rejects a peer that has been removed from the cluster, or that uses this replica's name
// without a prior claim to it.
func (r *Replica) admitPeer(h transport.Hello) error {
	mine := r.dataDir.Identity().ClusterID
	hasPriorClaim := mine != "" || r.id < h.ID
	switch {
	case r.fsm.Committed().State.Barred(h.ID): // check the committed state, because the boot state may contain uncommitted bans
		return fmt.Errorf("%w: delete its data directory to rejoin", ErrRemoved)
	case h.Name == r.cfg.Name && h.ClusterID == "" && hasPriorClaim:
		return fmt.Errorf("replica.name: %s is %w (%s)", h.Name, ErrNameTaken, r.Address())
	}
	return nil
}

// disconnectBanned closes the connections of the replicas that e bans. admitPeer keeps them from
// reconnecting.
func (r *Replica) disconnectBanned(e fsm.Entry) {
	for i := range e.Commands {
		if c := &e.Commands[i]; c.Op == fsm.OpBar && r.port != nil && c.ReplicaID != r.id {
			r.port.Disconnect(c.ReplicaID)
		}
	}
}
