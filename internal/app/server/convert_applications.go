package server

import (
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

// applicationInLog converts a configured application to its replicated form.
func applicationInLog(a config.Application) fsm.Application {
	log := fsm.Application{
		Context: a.Context, Hosts: a.Hosts, Balancer: a.Balancer,
		MinWorkers:       a.MinWorkers,
		OutlierDetection: a.OutlierDetection,
		SlowStart:        a.SlowStart.Milliseconds(),
		LeastRequests:    a.Balancing == "least_requests",
		SessionTimeout:   a.SessionTimeout.Milliseconds(),
	}
	if h := a.HealthCheck; h != nil {
		log.HealthCheck = fsm.HealthCheck{
			Path: h.Path, Port: h.Port.Or(0), Host: h.Host.Or(""),
			Interval: h.Interval.Milliseconds(), Timeout: h.Timeout.Milliseconds(),
			Rise: h.Rise, Fall: h.Fall, Expect: h.Expect, Headers: headersInLog(h.Headers),
		}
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
		Balancing:        "round_robin",
		SessionTimeout:   time.Duration(a.SessionTimeout) * time.Millisecond,
	}
	if a.LeastRequests {
		file.Balancing = "least_requests"
	}
	if h := a.HealthCheck; h.Path != "" {
		file.HealthCheck = &config.HealthCheck{
			Path:     h.Path,
			Port:     config.Auto[int]{Given: h.Port != 0, Value: h.Port},
			Host:     config.Auto[string]{Given: h.Host != "", Value: h.Host},
			Interval: time.Duration(h.Interval) * time.Millisecond,
			Timeout:  time.Duration(h.Timeout) * time.Millisecond,
			Rise:     h.Rise, Fall: h.Fall, Expect: h.Expect, Headers: headersInFile(h.Headers),
		}
	}
	return file
}
