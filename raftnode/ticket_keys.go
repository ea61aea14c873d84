package raftnode

import "context"

// TicketKeys is a replica's set of TLS session ticket keys. The keys travel only in a dedicated RPC
// on the cluster port, which always uses mutual TLS. They are never part of gossip, a Report or the
// Raft log.
type TicketKeys interface {
	Digest() string // equal for equal sets, and safe to publish
	Export() []byte
	Import([]byte)
}

// syncTicketKeys exchanges keys with a peer whose report shows a different set. After a failure,
// the next report triggers another attempt.
func (r *Replica) syncTicketKeys(ctx context.Context, peer Report) {
	keys := r.cfg.TicketKeys
	if keys == nil || peer.TicketKeys == "" || peer.TicketKeys == keys.Digest() {
		return
	}
	var theirs []byte
	if r.callPeer(ctx, peer.ID, "/v1/tickets", keys.Export(), &theirs) == nil {
		keys.Import(theirs)
	}
}

func (r *Replica) handleTicketKeys(_ string, theirs []byte) ([]byte, error) {
	if r.cfg.TicketKeys == nil {
		return nil, nil
	}
	r.cfg.TicketKeys.Import(theirs)
	return r.cfg.TicketKeys.Export(), nil
}
