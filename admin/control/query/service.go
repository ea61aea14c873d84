// Package query answers what operators ask about a running cluster, through the API and the console. It changes nothing.
package query

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/eventlog"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/raftnode"
)

// Config holds the components of a replica that a Service reads.
type Config struct {
	Replica     *raftnode.Replica
	Proxy       *proxy.Proxy
	EventLog    *eventlog.Log
	Rollouts    *rollout.Controller
	Concurrency *overload.Applications
	AccessLog   *accesslog.Log // nil if the access log is disabled

	RecentSettings *sharedsettings.Recent

	Startup   *config.Config // the configuration as loaded at startup
	Started   time.Time
	Addresses *api.Addresses

	// CurrentStatus returns the status based on the latest peer reports.
	CurrentStatus func() api.Status
	// SharedKeyDrift describes the shared keys whose value in this replica's file differs from the cluster's.
	SharedKeyDrift func() map[string]string
}

// A Service is safe for concurrent use. Its methods return an api.InvalidRequestError for an invalid query. A moment
// is a log index or a time.
type Service struct {
	Config
	contexts      atomic.Pointer[clusterstatus.ContextCache]
	settingsCache sharedsettings.Descriptions
	traffic       func() api.TrafficHistory
}

// New returns a Service.
func New(c Config) *Service {
	s := &Service{Config: c}
	s.traffic = s.newTrafficCache()
	return s
}

// Status implements GET /api/v1/status.
func (s *Service) Status() api.Status {
	// Peer reports can be a second old, and many entries can be applied in a second, so request
	// fresh ones.
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	s.Replica.Ask(ctx)
	cancel()
	return s.CurrentStatus()
}
