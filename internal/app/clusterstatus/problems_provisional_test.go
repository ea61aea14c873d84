package clusterstatus

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// admitProvisionalWorker adds a worker to the routing table as a replica without a quorum does.
func admitProvisionalWorker(in *Input) {
	config := &fsm.NodeConfig{Host: "10.9.9.9", Port: 8080, Type: "http"}
	in.Table, _ = new(route.Updater).Override(in.Table, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "new", Config: config})
}
