package sharedsettings

import (
	"cmp"
	"math"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
)

// applicationInLog converts a configured application to its replicated form.
func applicationInLog(a config.Application) fsm.Application {
	log := fsm.Application{
		Context: a.Context, Hosts: a.Hosts, Balancer: a.Balancer,
		MinWorkers:       a.MinWorkers,
		OutlierDetection: a.OutlierDetection,
		SlowStart:        a.SlowStart.Milliseconds(),
		LeastRequests:    a.Balancing == "least_requests",
		IgnoresLag:       a.Balancing == "round_robin",
		HashesClient:     a.Balancing == "client_hash",
		ConnectCheck:     a.ConnectCheck,
		IgnoresZones:     a.Locality == "off",
		SessionTimeout:   a.SessionTimeout.Milliseconds(),
		SessionCookie:    a.AffinityCookie,
		CookieDomain:     a.CookieDomain,
		RouteCookie:      a.RouteCookie,
		Failover:         AutoToPtr(a.Failover),
		WaitWorker:       secondsInLog(a.WaitWorker),
	}
	if a.WorkerTLS.Verify != "auto" {
		log.VerifyWorkers = a.WorkerTLS.Verify
	}
	if a.Protocol != "auto" {
		log.Protocol = a.Protocol
	}
	if h := a.HealthCheck; h != nil {
		log.HealthCheck = fsm.HealthCheck{
			Path: h.Path, GRPC: h.GRPC, Port: h.Port.Or(0), Host: h.Host.Or(""),
			Interval: h.Interval.Milliseconds(), Timeout: h.Timeout.Milliseconds(),
			Rise: h.Rise, Fall: h.Fall, Expect: h.Expect, Headers: HeadersInLog(h.Headers),
		}
	}
	if c := a.Concurrency; c != nil {
		log.Concurrency = fsm.Concurrency{PerWorker: c.PerWorker, Total: c.Total, Queue: c.Queue,
			QueueTimeout: c.QueueTimeout.Milliseconds(), NewSessionTimeout: c.NewSessionTimeout.Milliseconds()}
	}
	if r := a.Rollout; r != nil {
		log.Rollout = fsm.RolloutPlan{Steps: r.Steps, Interval: r.Interval.Milliseconds(), MinRequests: r.MinRequests,
			MaxErrorIncrease: int(math.Round(float64(r.MaxErrorIncrease) * 1e6)), HoldOnFailure: r.OnFailure == "hold", PreviewCookie: r.PreviewCookie,
			PreviewClients: networksInLog(r.PreviewClients)}
	}
	return log
}

// applicationInFile is the inverse of applicationInLog.
func applicationInFile(a fsm.Application) config.Application {
	file := config.Application{
		Context: a.Context, Hosts: a.Hosts, Balancer: a.Balancer,
		MinWorkers:       a.MinWorkers,
		OutlierDetection: a.OutlierDetection,
		SlowStart:        time.Duration(a.SlowStart) * time.Millisecond,
		ConnectCheck:     a.ConnectCheck,
		Balancing:        "auto",
		Locality:         "auto",
		Protocol:         cmp.Or(a.Protocol, "auto"),
		SessionTimeout:   time.Duration(a.SessionTimeout) * time.Millisecond,
		AffinityCookie:   a.SessionCookie,
		CookieDomain:     a.CookieDomain,
		RouteCookie:      a.RouteCookie,
		Failover:         ptrToAuto(a.Failover),
		WaitWorker:       secondsInFile(a.WaitWorker),
		WorkerTLS:        config.WorkerTLS{Verify: cmp.Or(a.VerifyWorkers, "auto")},
	}
	if a.IgnoresZones {
		file.Locality = "off"
	}
	if a.IgnoresLag {
		file.Balancing = "round_robin"
	}
	if a.LeastRequests {
		file.Balancing = "least_requests"
	}
	if a.HashesClient {
		file.Balancing = "client_hash"
	}
	if h := a.HealthCheck; h.IsEnabled() {
		file.HealthCheck = &config.HealthCheck{
			Path:     h.Path,
			GRPC:     h.GRPC,
			Port:     config.Auto[int]{Given: h.Port != 0, Value: h.Port},
			Host:     config.Auto[string]{Given: h.Host != "", Value: h.Host},
			Interval: time.Duration(h.Interval) * time.Millisecond,
			Timeout:  time.Duration(h.Timeout) * time.Millisecond,
			Rise:     h.Rise, Fall: h.Fall, Expect: h.Expect, Headers: headersInFile(h.Headers),
		}
	}
	if c := a.Concurrency; c != (fsm.Concurrency{}) {
		file.Concurrency = &config.Concurrency{PerWorker: c.PerWorker, Total: c.Total, Queue: c.Queue,
			QueueTimeout: overload.Timeout(&c, true), NewSessionTimeout: overload.Timeout(&c, false)}
	}
	if r := a.Rollout; len(r.Steps) > 0 {
		file.Rollout = &config.Rollout{Steps: r.Steps, Interval: time.Duration(r.Interval) * time.Millisecond, MinRequests: r.MinRequests,
			MaxErrorIncrease: config.Share(r.MaxErrorIncrease) / 1e6, OnFailure: r.OnFailure(), PreviewCookie: r.PreviewCookie,
			PreviewClients: networksInFile(r.PreviewClients)}
	}
	return file
}
