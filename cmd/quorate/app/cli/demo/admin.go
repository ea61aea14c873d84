package demo

import (
	"context"
	"io"
	"net"
	"strconv"

	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// forwardAdmin forwards the default admin address to the first replica that is running, so that the CLI
// and the console keep working whichever replica the user kills.
func (d *demo) forwardAdmin() (stop func(), err error) {
	port, _ := strconv.Atoi(client.DefaultPort)
	if d.admin, err = localcluster.FreeAddress(port); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", d.admin)
	if err != nil {
		return nil, err
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go d.forwardConnection(client)
		}
	}()
	return func() { l.Close() }, nil
}

func (d *demo) forwardConnection(client net.Conn) {
	defer client.Close()
	for _, r := range d.cluster.Replicas {
		// A replica that is being killed can still accept a connection, but not respond.
		if _, err := replicaStatus(context.Background(), r); err != nil {
			continue
		}
		if replica, err := net.Dial("tcp", r.Admin); err == nil {
			go func() {
				io.Copy(replica, client)
				replica.Close()
			}()
			io.Copy(client, replica)
			return
		}
	}
}
