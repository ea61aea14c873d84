package fsm

import "slices"

// From schema version 6 on, the cluster remembers the host name of every site, so that its requests
// never reach another site. A name is recorded while a worker has it. It therefore does not
// matter how the last worker leaves, or whether the cluster has a quorum at that time.

// hostsSchema is the first schema version that has remembered host names.
const hostsSchema = 6

// MaxHostBytes limits the total length of the remembered host names. Once it is reached, no more
// names are recorded. No name is ever evicted, so one site cannot cost another its protection.
const MaxHostBytes = 1 << 20

// A hostAddition is an element of an immutable list of the host names that were added since the last
// deletion, newest first. The list ends with an element without a name.
type hostAddition struct {
	name     string
	previous *hostAddition
}

// remembersHosts reports whether the schema version of s has remembered host names.
func (s *State) remembersHosts() bool { return s.Schema() >= hostsSchema }

// Hosts returns the remembered host names, sorted. It includes those that workers have now.
func (s *State) Hosts() []string {
	names := make([]string, 0, s.hosts.Size)
	for r := range s.hosts.All() {
		names = append(names, *r.value)
	}
	return names
}

// HasHost reports whether a host name in the form of CanonicalHost is remembered.
func (s *State) HasHost(name string) bool {
	_, has := s.hosts.Get(name)
	return has
}

// HostsAddedSince returns the host names that s has in addition to those of old, without visiting
// the others. The result ok is false if a name was deleted, or if s does not derive from old.
func (s *State) HostsAddedSince(old *State) (names []string, ok bool) {
	for a := s.lastHost; a != nil; a = a.previous {
		if a == old.lastHost {
			return names, true
		}
		names = append(names, a.name)
	}
	return nil, false
}

// rememberHosts records the names that are new and fit, and returns them.
func (t applier) rememberHosts(names []string) (added []string) {
	for _, name := range names {
		if t.hostBytes < MaxHostBytes && !t.HasHost(name) {
			t.putHost(name)
			added = append(added, name)
		}
	}
	return added
}

// hostsInUse returns the site names of all workers and outages.
func (s *State) hostsInUse() (names []string) {
	for _, n := range s.Nodes() {
		names = append(names, s.siteNamesOf(n)...)
	}
	for _, o := range s.Outages() {
		names = append(names, s.siteNamesOfOutage(o)...)
	}
	return names
}

// restoreHosts adds the host names that the state lacks, and returns the lines for Restore.Changes. It
// deletes none, because the restore may just have removed the workers of a site that is newer than
// the backup.
func (r *restorePlanner) restoreHosts() (changes []string) {
	names := r.backup.Hosts()
	if !r.backup.remembersHosts() {
		names = newHostSet(r.backup.hostsInUse())
	}
	names = slices.DeleteFunc(names, r.state.HasHost)
	if len(names) == 0 {
		return nil
	}
	if why := r.add(RememberHosts(names...)); why != "" {
		r.skipIf(formatCount(len(names), "host name"), why)
		return nil
	}
	for _, name := range names {
		if r.state.HasHost(name) {
			changes = append(changes, "+ host name "+name)
		} else {
			r.skipIf("host name "+name, "the limit of remembered host names is reached")
		}
	}
	return changes
}

// A hostSet is a sorted list of distinct host names in the form of CanonicalHost.
type hostSet []string

func newHostSet(names []string) hostSet { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (s hostSet) has(name string) bool {
	_, found := slices.BinarySearch(s, name)
	return found
}
