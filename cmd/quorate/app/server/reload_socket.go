package server

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/internal/syncutil"
)

// A ReloadResponse is what a replica sends to a client of hostenv.RequestReload. The two can be different releases.
type ReloadResponse struct {
	Result api.ReloadResult `json:"result"`
	Error  string           `json:"error,omitempty"`
}

// startReloadSocket serves `quorate reload --pid` if the replica runs under systemd.
func (s *Server) startReloadSocket(control *taskGroup) {
	if s.supervisor == nil {
		return
	}
	l, err := hostenv.ListenForReloads()
	switch {
	case err == nil:
		control.run("reload socket", func(ctx context.Context) error { return s.serveReloads(ctx, l) })
	case !errors.Is(err, errors.ErrUnsupported):
		s.log.Warn("cannot open the reload socket", "error", err, "advice", "systemctl reload cannot confirm its result; use quorate reload")
	}
}

// serveReloads reloads the configuration for each connection, until ctx is canceled.
func (s *Server) serveReloads(ctx context.Context, l net.Listener) error {
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for ctx.Err() == nil {
		conn, err := l.Accept()
		if err != nil { // for example, no file descriptor is free
			_ = syncutil.Sleep(ctx, 100*time.Millisecond)
			continue
		}
		var response ReloadResponse
		if response.Result, err = s.reloader.Reload(ctx); err != nil {
			response.Error = err.Error()
		}
		if !errors.Is(err, context.Canceled) { // otherwise the client sends the signal, which reaches a successor
			conn.SetWriteDeadline(time.Now().Add(time.Second))
			_ = json.NewEncoder(conn).Encode(response) // the client can have left
		}
		conn.Close()
	}
	return nil
}
