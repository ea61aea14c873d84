package fsm

import (
	"strings"
)

// The operations on the remembered host names.
const (
	OpRememberHosts Op = 24 // a restore adds names: see RememberHosts
	OpForgetHosts   Op = 25 // an operator deletes names: see ForgetHosts
)

// EventForgetHost is the name of OpForgetHosts and of its events, one for each host name.
const EventForgetHost = "FORGET-HOST"

const hostsTooNew = "replicated host names are new: " + upgradeAdvice

var rememberHostsOp = operation{
	name:        "REMEMBER-HOST",
	description: "host name remembered",
	since:       hostsSchema,
	tooNew:      hostsTooNew,
	validate:    (*State).validateHosts,
	apply:       applier.applyRememberHosts,
	payload:     &hostListPayload,
}

var forgetHostsOp = operation{
	name:        EventForgetHost,
	description: "host name forgotten",
	since:       hostsSchema,
	tooNew:      hostsTooNew,
	validate:    (*State).validateHosts,
	apply:       applier.applyForgetHosts,
	payload:     &hostListPayload,
}

// A hostList is the payload of both operations.
type hostList struct {
	names []string // in the form of CanonicalHost
}

var hostListPayload = payloadOf[hostList]{fields: fieldTable[hostList]{
	newField("names", func(l *hostList) *[]string { return &l.names }, hostsCodec, nil, nil),
}}

// RememberHosts returns the command that adds host names in the form of CanonicalHost.
func RememberHosts(names ...string) Command {
	return Command{Op: OpRememberHosts, payload: &hostList{names}}
}

// ForgetHosts returns the command that deletes remembered host names. The caller adds By and Reason.
func ForgetHosts(names ...string) Command {
	return Command{Op: OpForgetHosts, payload: &hostList{names}}
}

func (s *State) validateHosts(c *Command) string {
	list := hostListPayload.get(c)
	if list == nil {
		return "No host names"
	}
	return s.checkHostNames(list.names)
}

// checkHostNames returns the reason why the host names of a command are invalid, or "".
func (s *State) checkHostNames(names []string) string {
	for _, name := range names {
		if name == "" || len(name) > MaxAlias || !s.isListable(name) {
			return "Alias field has bad value"
		}
	}
	return ""
}

// applyRememberHosts applies OpRememberHosts.
func (t applier) applyRememberHosts() {
	added := t.rememberHosts(hostListPayload.get(t.c).names)
	if len(added) > 0 {
		t.addEvent(Event{Detail: formatCount(len(added), "host name")})
	}
}

// applyForgetHosts applies OpForgetHosts. It forgets all of the names or none.
func (t applier) applyForgetHosts() {
	names := hostListPayload.get(t.c).names
	if why := t.whyInUse(names); why != "" {
		t.reject(why)
		return
	}
	t.forgetHosts(names, quoteReason(t.c.Reason))
}

func (t applier) forgetHosts(names []string, reason string) {
	wasFull := t.hostBytes >= MaxHostBytes
	for _, name := range names {
		if t.HasHost(name) {
			t.dropHost(name)
			t.addEvent(Event{Op: EventForgetHost, Alias: name, Detail: strings.TrimSpace(name + " " + reason)})
		}
	}
	t.endHostGuesses(newHostSet(names))
	if wasFull {
		t.rememberHosts(t.hostsInUse())
	}
}

// whyInUse describes a worker or an outage that has one of the host names, or returns "".
func (s *State) whyInUse(names []string) string {
	listed := newHostSet(names)
	for _, n := range s.Nodes() {
		for _, name := range s.siteNamesOf(n) {
			if listed.has(name) && !n.KeepsHost(name) {
				return name + " is still an alias of the worker " + string(n.Route) + "; stop or remove that worker first"
			}
		}
	}
	for _, o := range s.Outages() {
		for _, name := range s.siteNamesOfOutage(o) {
			if listed.has(name) {
				return name + " still has an outage of " + string(o.Path) + "; first end it with `quorate contexts forget`"
			}
		}
	}
	return ""
}
