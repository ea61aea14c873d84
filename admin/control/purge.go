package control

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/planted"
)

// PurgeCache commits a purge. Unlike other changes, it fails unless every replica confirms it,
// because the caller relies on the old responses being gone.
func (c *Call) PurgeCache(q *api.PurgeRequest) (api.PurgeResult, error) {
	purge, err := parsePurge(q.URLPrefix)
	if err != nil {
		return api.PurgeResult{}, err
	}
	index, err := c.Commit(q.Reason, fsm.PurgeCommand(purge))
	if err != nil {
		return api.PurgeResult{}, err
	}
	// This replica has applied the purge, so the count is at least its number.
	count := c.Raft.State().State.Purges().Count
	var unconfirmed []string
	if !planted.EarlyPurge.On() {
		unconfirmed = c.Observer.UnconfirmedPurges(c.request, count)
	}
	if len(unconfirmed) > 0 {
		return api.PurgeResult{}, unconfirmedPurgeError(purge, index, unconfirmed)
	}
	return api.PurgeResult{
		Index:    index,
		Host:     purge.Host,
		Prefix:   purge.EncodedPrefix(),
		Warnings: purgeWarnings(c.state, q.URLPrefix),
	}, nil
}

func unconfirmedPurgeError(purge fsm.Purge, index uint64, replicas []string) error {
	err := endpoint.Errorf(endpoint.PurgeUnconfirmed, "not confirmed by %s, where clients may still get the old responses. "+
		"The purge of %s is recorded at index %d, and each replica applies it when it catches up", strings.Join(replicas, ", "), purge, index)
	err.Hint = "Run `quorate status` to find the cause. It is safe to repeat the purge"
	err.Unconfirmed = replicas
	return err
}

func purgeWarnings(s *fsm.State, urlPrefix string) []string {
	warnings := []string{}
	if strings.ContainsAny(urlPrefix, "?#") {
		warnings = append(warnings, "the query or fragment is ignored: the purge applies to all queries")
	}
	enablesCache := func(r fsm.Rule) bool { return r.Cache.Enabled != nil && *r.Cache.Enabled }
	if !slices.ContainsFunc(s.Settings().Rules, enablesCache) {
		warnings = append(warnings, "no rule in shared.rules enables the cache, so the purge has no effect")
	}
	return warnings
}
