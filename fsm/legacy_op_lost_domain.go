package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// opLostDomain restores a lostDomain from a backup. With the mode HoldNone, it deletes the record instead.
const opLostDomain Op = 26

// returnedDomainSchema is the schema version from which opLostDomain can delete a record.
const returnedDomainSchema = 8

var lostDomainOp = operation{
	name:        "LOST-DOMAIN",
	description: "losing version restored",
	since:       versionsSchema,
	tooNew:      "remembering the domain of a version that has lost is new: " + upgradeAdvice,
	validate:    (*State).validateLostDomain,
	apply:       applier.applyLostDomain,
	payload:     &lostDomainPayload,
}

// A lostDomain is a domain whose version of an application has lost a finished rollout. A worker that
// deploys the application in that domain is drained, whatever its name. The record ends with a rollout to
// the domain, or when an operator releases the application on one of its workers. From schema version 7 on,
// the workers without a domain count as the domain "".
type lostDomain struct {
	scope
	defeat
	domain string
	since  int64 // leader time at which the version lost
}

// maxLostDomains is the maximum number of lost domains. Beyond it, the oldest is forgotten.
const maxLostDomains = MaxApplications

var lostDomainFields = fieldTable[lostDomain]{
	newField("context", func(d *lostDomain) *Path { return &d.path }, contextCodec, "", checkRolloutPath),
	newField("alias", func(d *lostDomain) *string { return &d.alias }, hostCodec, "", validator("Alias field has bad value", isRolloutName)),
	newField("balancer", func(d *lostDomain) *string { return &d.balancer }, balancerCodec, "", validator("Balancer field has bad value", isRolloutName)),
	newField("unnamed", func(d *lostDomain) *bool { return &d.unnamed }, boolCodec, false, nil),
	newField("domain", func(d *lostDomain) *string { return &d.domain }, domainCodec, "", validator("LBGroup field has bad value", isRolloutName)),
	newField("rollback", func(d *lostDomain) *bool { return &d.isRollback }, boolCodec, false, nil),
	newField("mode", func(d *lostDomain) *HoldMode { return &d.mode }, numberCodec[HoldMode](), 0,
		validator("The mode of the hold is unknown", func(m HoldMode) bool { return m == HoldDrain || m == HoldAll })),
	newField("since", func(d *lostDomain) *int64 { return &d.since }, millisCodec, 0, nil),
}

var lostDomainPayload = payloadOf[lostDomain]{fields: lostDomainFields}

func (d *lostDomain) write(w *canonical.Writer) { lostDomainFields.write(w, d) }
func (d *lostDomain) read(r *canonical.Reader)  { lostDomainFields.read(r, d) }

// String returns a phrase such as "losing domain blue of shop.example/".
func (d *lostDomain) String() string {
	return "losing domain " + cmp.Or(d.domain, "(none)") + " of " + d.alias + string(d.path)
}

func (s *State) validateLostDomain(c *Command) string {
	d := lostDomainPayload.get(c)
	if d == nil {
		return "No domain"
	}
	if d.domain == "" && s.Schema() < derivedSchema {
		return "LBGroup field has bad value"
	}
	record := *d
	if d.mode == HoldNone && s.Schema() >= returnedDomainSchema {
		record.mode = HoldDrain // a deletion needs only the other fields
	}
	return lostDomainFields.check(&record)
}

// applyLostDomain applies opLostDomain.
func (t applier) applyLostDomain() {
	d := *lostDomainPayload.get(t.c)
	at, exists := t.findLostDomain(&d)
	switch isDeletion := d.mode == HoldNone; {
	case isDeletion && exists:
		t.dropLostDomain(t.lostDomains[at])
		t.addEvent(Event{Context: d.path, Alias: d.alias, Detail: cmp.Or(d.domain, "(none)") + t.balancerNote(d.scope) + " returns to service"})
		t.refreshHolds()
	case !isDeletion && !exists:
		d.since = min(d.since, t.Time())
		t.addLostDomain(&d)
		t.addEvent(Event{Context: d.path, Alias: d.alias, Detail: d.domain + t.balancerNote(d.scope)})
		t.refreshHolds()
	}
}

func (s *State) findLostDomain(d *lostDomain) (int, bool) {
	return slices.BinarySearchFunc(s.lostDomains, d, func(a, b *lostDomain) int {
		return cmp.Or(cmp.Compare(a.path, b.path), strings.Compare(a.domain, b.domain), s.compareKeys(a.scope, b.scope))
	})
}

// lostDomainsAt returns the records for a path and a domain, one for each site and balancer.
func (s *State) lostDomainsAt(p Path, domain string) []*lostDomain {
	first, _ := s.findLostDomain(&lostDomain{path: p, domain: domain})
	end := first
	for end < len(s.lostDomains) && s.lostDomains[end].path == p && s.lostDomains[end].domain == domain {
		end++
	}
	return s.lostDomains[first:end:end]
}

// addLostDomain stores d, unless its domain has already lost.
func (s *State) addLostDomain(d *lostDomain) {
	if _, exists := s.findLostDomain(d); exists {
		return
	}
	s.putLostDomain(d)
	if len(s.lostDomains) > maxLostDomains {
		s.dissolveLostDomain(slices.MinFunc(s.lostDomains, func(a, b *lostDomain) int { return cmp.Compare(a.since, b.since) }))
	}
}

// forgetLostDomain deletes the record that an application has lost in a domain.
func (s *State) forgetLostDomain(app scope, domain string) {
	for _, d := range s.lostDomainsAt(app.path, domain) {
		if s.isSameApplication(d.scope, app) {
			s.dropLostDomain(d)
		}
	}
}

// rememberLosers records the domains of the version that has lost r, once holdLosers has run and r is
// about to be deleted. A rollout to a list of workers says nothing about their domains.
func (s *State) rememberLosers(r *Rollout) {
	if s.Schema() < versionsSchema {
		return
	}
	workers, how := r.losers()
	var domains []string
	switch {
	case r.Domain == "":
	case how.isRollback:
		domains = []string{r.Domain}
	default:
		domains = s.domainsOf(workers)
	}
	for _, domain := range domains {
		if domain != "" {
			s.addLostDomain(&lostDomain{r.scope(), how, domain, s.Time()})
		}
	}
	for _, n := range s.Nodes() {
		// An operator's drain hides that of a lost domain, so only a winner shows that its domain is in service.
		if s.Schema() > versionsSchema && (how.isRollback || r.VersionOf(n) != NewVersion) {
			continue
		}
		if c := r.ContextOn(n); c != nil && !c.Hold.IsByRollout() && !slices.Contains(workers, n.Route) {
			s.forgetLostDomain(r.scope(), n.Config.Domain)
		}
	}
}

// domainOf returns the domain of a worker that is registered, or has been removed recently.
func (s *State) domainOf(route JVMRoute) (domain string, isKnown bool) {
	if n := s.Node(route); n != nil {
		return n.Config.Domain, true
	}
	return s.Remembered(route)
}

// domainsOf returns the known domains of workers.
func (s *State) domainsOf(workers []JVMRoute) (domains []string) {
	for _, route := range workers {
		if domain, isKnown := s.domainOf(route); isKnown && !slices.Contains(domains, domain) {
			domains = append(domains, domain)
		}
	}
	return domains
}

func (s *State) putLostDomain(d *lostDomain) { s.replaceLostDomain(d, true) }

func (s *State) dropLostDomain(d *lostDomain) { s.replaceLostDomain(d, false) }

func (s *State) replaceLostDomain(d *lostDomain, keep bool) {
	at, had := s.findLostDomain(d)
	s.lostDomains = replaceRecord(s, s.lostDomains, at, had, kindLostDomain, string(d.path), (*lostDomain).write, d, keep)
}

func (c *siteChange) moveLostDomains() (orphan string) {
	var moved []*lostDomain
	for _, d := range c.before.lostDomains {
		s := c.succession(d.balancer, d.path)
		heirs := s.follow(d.scope)
		switch {
		case slices.Equal(heirs, []scope{d.scope}):
			continue
		case len(heirs) == 0 && s.onlyRemovesSites():
			continue // it applies again if the site returns
		case len(heirs) == 0:
			return "the " + d.String() + c.before.balancerNote(d.scope) + "; add or remove one site or name at a time, " +
				"or first end the drain of that version with `quorate release WORKER --context " + d.alias + string(d.path) + "`"
		}
		c.next.dropLostDomain(d)
		for _, app := range heirs {
			moved = append(moved, &lostDomain{app, d.defeat, d.domain, d.since})
		}
	}
	for _, d := range moved {
		if at, exists := c.next.findLostDomain(d); !exists || c.next.lostDomains[at].mode < d.mode {
			c.next.putLostDomain(d)
		}
	}
	if len(c.next.lostDomains) > maxLostDomains {
		return "the limit on losing versions, which each new site of their workers inherits; add the names to an existing site instead"
	}
	return ""
}
