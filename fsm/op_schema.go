package fsm

import (
	"fmt"
	"strconv"
)

// OpSchema raises the schema version of the state. It uses Version and optionally Settings. See also
// Command.initialHosts.
const OpSchema Op = 15

// EventSchema is the name of OpSchema and of its events.
const EventSchema = "SCHEMA"

var schemaOp = operation{
	name:        EventSchema,
	description: "log schema upgraded",
	since:       1,
	validate:    (*State).validateSchema,
	apply:       applier.applySchema,
}

func (s *State) validateSchema(c *Command) string {
	if !isSupportedSchema(c.Version) {
		return "Unknown schema version"
	}
	if c.Version >= hostsSchema {
		if why := s.checkHostNames(c.initialHosts()); why != "" {
			return why
		}
	}
	return s.validateOptionalSettings(c)
}

// applySchema raises the schema version of the state. The version is never lowered.
func (t applier) applySchema() {
	c := *t.cluster.value
	if t.c.Version <= c.Schema {
		return
	}
	was, hadHosts := c.Schema, t.remembersHosts()
	if !hadHosts && t.c.Version >= explicitSchema {
		t.rememberHosts(t.hostsInUse()) // the names that have been protected so far
	}
	keepsServing := t.c.Version >= siteRequiredSchema && t.needsServeWithoutSite()
	c.Schema = t.c.Version
	t.putCluster(c)
	if was < departuresSchema && c.Schema >= departuresSchema {
		t.departures = newDepartureRecords() // the earlier ones can differ between replicas
	}
	for _, n := range t.Nodes() {
		t.putNode(n) // store the node again to update its digest: version 2 encodes lingering contexts differently
	}
	if !hadHosts && t.remembersHosts() {
		if !t.RoutesExplicitly() {
			t.rememberHosts(t.hostsInUse())
		}
		t.rememberHosts(t.c.initialHosts())
	}
	t.claimListedHosts()
	if was < derivedSchema && c.Schema >= derivedSchema {
		t.convertRolloutHolds()
	}
	if was < zoneHoldsSchema && c.Schema >= zoneHoldsSchema {
		t.convertWorkerHolds()
	}
	if was < balancersSchema && c.Schema >= balancersSchema {
		t.convertRolls()
	}
	if was < explicitSchema && c.Schema >= explicitSchema {
		t.startExplicitRouting()
	}
	if was < liveVersionsSchema && c.Schema >= liveVersionsSchema {
		t.convertLosingVersions()
	}
	if t.c.Settings != nil {
		t.adoptSettings(t.c.Settings)
	}
	detail := "version " + strconv.Itoa(int(was)) + " -> " + strconv.Itoa(int(c.Schema))
	if keepsServing {
		settings := *t.Settings()
		settings.ServeWithoutSite = true
		t.adoptSettings(&settings)
		detail += ", serve_without_site false -> true"
	}
	t.addEvent(Event{Detail: detail})
	for _, b := range t.Balancers() {
		t.followMajority(b.Name)
	}
}

func checkSchemaSupported(e *Entry) error {
	if !isSupportedSchema(e.Schema) {
		return fmt.Errorf("apply entry with schema version %d (this binary supports up to %d): %w", e.Schema, SchemaVersion, ErrSchema)
	}
	for i := range e.Commands {
		if c := &e.Commands[i]; c.Op == OpSchema && c.Version > SchemaVersion {
			return fmt.Errorf("raise the schema to version %d (this binary supports up to %d): %w", c.Version, SchemaVersion, ErrSchema)
		}
	}
	return nil
}
