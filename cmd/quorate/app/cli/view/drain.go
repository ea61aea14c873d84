package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// DescribeClients returns further lines that name the clients that keep a drain waiting, or "".
func DescribeClients(now api.Drain, idle time.Duration) (line string) {
	for i, c := range now.ActiveClients(idle) {
		if i == 0 {
			line = "\nStill used by:"
		}
		line += "\n  " + now.DescribeClient(c)
	}
	return line
}

// WorkerStopAdvice returns a sentence on whether a draining or held worker can be stopped now.
func WorkerStopAdvice(now api.Drain) string {
	idle := time.Duration(now.Idle * float64(time.Second))
	switch {
	case len(now.Unconfirmed) > 0:
		return "Do not stop the worker yet: " + strings.Join(now.Unconfirmed, ", ") + " may still send " + now.Traffic() + " to it."
	case now.InFlight > 0:
		return "Do not stop the worker yet: " + now.DescribeInFlight() + "."
	case now.Hold.Mode == "hold" && now.TCP:
		return "No connections are open: the worker can be stopped now."
	case now.Hold.Mode == "hold":
		return "No requests are in flight: the worker can be stopped now."
	case now.Over(now.RequiredIdle()):
		return "Drained: the worker can be stopped now. Idle for " + textfmt.Duration(idle) + "."
	}
	return fmt.Sprintf("Idle for %s. After %s the worker is considered drained and can be stopped.", textfmt.Duration(idle), textfmt.Duration(now.RequiredIdle()))
}

// DescribeAvailability describes the result of a dry run that takes a worker out of service.
func DescribeAvailability(impact, unserved []string) string {
	switch {
	case len(impact) > 0:
		return "New sessions would fail for " + textfmt.Some(impact, 10) + "."
	case len(unserved) > 0:
		return "New sessions would fail for " + textfmt.Some(unserved, 10) + "."
	}
	return "Every affected application would remain available."
}
