package sharedsettings

import (
	"cmp"
	"errors"
	"fmt"
	"sort"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// The checks in this file run before a change is proposed, so that the error can name the exceeded
// limit. fsm.Apply enforces most of the limits too, but its error messages are part of the
// replicated state and so cannot be improved.

// CheckShared returns an error if a new cluster would reject the shared section.
func CheckShared(c *config.Config) error {
	if err := cmp.Or(checkSiteBalancers(c, c.Shared), checkRules(c), checkWorkerLimits(c, c.Shared.Limits)); err != nil {
		return err
	}
	form := formCommand(c)
	cmds := append([]fsm.Command{form}, BootstrapWorkerCommands(c)...)
	if err := CheckEntrySize(cmds); err != nil {
		return c.Refused(map[string]string{"shared.workers": err.Error()})
	}
	if _, err := Preview(emptyNewestState(), cmds); err != nil {
		return c.Refused(map[string]string{"shared": "the cluster would reject this configuration: " + err.Error()})
	}
	return nil
}

// checkRules returns an error for the first of shared.rules that any cluster would reject,
// regardless of its state.
func checkRules(c *config.Config) error {
	state := emptyNewestState()
	form := formCommand(c)
	all := form.Settings
	withRules := func(count int) *fsm.Settings {
		settings := *all
		settings.Rules = all.Rules[:count]
		return &settings
	}
	refusal := func(count int) string {
		form.Settings = withRules(count)
		_, res := fsm.Preview(state, form)
		return res.Mess
	}
	if refusal(len(all.Rules)) == "" || refusal(0) != "" { // accepted with all rules, or rejected even without any: the rules are not at fault
		return nil
	}
	// A preview costs far more than a size, so first try the rule that exceeds a limit.
	isTooLarge := func(count int) bool { return withRules(count).Size() > fsm.MaxCommandBytes-len(previewClusterID) }
	first := sort.Search(min(len(all.Rules)-1, fsm.MaxRules), func(i int) bool { return isTooLarge(i + 1) })
	if refusal(first) != "" || refusal(first+1) == "" {
		first = sort.Search(len(all.Rules), func(i int) bool { return refusal(i+1) != "" })
	}
	why := "the cluster would reject this configuration: " + refusal(first+1)
	if isTooLarge(first + 1) {
		why = fmt.Sprintf("the rules exceed their total size limit of %d MiB from this rule on (%d KiB in total); "+
			"put repeated headers and error pages into one rule that matches all of their hosts",
			fsm.MaxCommandBytes>>20, all.Size()>>10)
	}
	return c.Refused(map[string]string{fmt.Sprintf("shared.rules[%d]", first): why})
}

// previewClusterID is the ID of the temporary in-memory cluster on which the checks try out a
// configuration.
const previewClusterID = "00000000-0000-0000-0000-000000000000"

// formCommand returns the command that forms a cluster from configuration c.
func formCommand(c *config.Config) fsm.Command {
	return fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: previewClusterID, Settings: FromConfig(c.Shared, c.Voters())}
}

// emptyNewestState returns an empty state with the newest schema version. The checks use that
// version because a new cluster adopts it when its configuration requires it.
func emptyNewestState() *fsm.State {
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}}})
	if err != nil {
		panic(err) // Apply fails only for an entry of an unknown schema version
	}
	return state
}

// checkWorkerLimits compares shared.workers with shared.limits, where 0 means no limit.
func checkWorkerLimits(c *config.Config, limits config.SharedLimits) error {
	refused := map[string]string{}
	check := func(key string, n int, what, limitKey string, limit int) {
		if limit > 0 && n > limit {
			refused[key] = fmt.Sprintf("%d %s exceed shared.limits.%s, which is %d: raise that limit", n, what, limitKey, limit)
		}
	}
	check(fmt.Sprintf("shared.workers[%d]", limits.Workers), len(c.Shared.Workers), "static workers", "workers", limits.Workers)
	for i, w := range c.Shared.Workers {
		w = w.Canonical("")
		check(fmt.Sprintf("shared.workers[%d].hosts", i), len(w.Hosts), "hosts", "aliases_per_worker", limits.AliasesPerWorker)
		check(fmt.Sprintf("shared.workers[%d].contexts", i), len(w.Contexts), "contexts", "contexts_per_worker", limits.ContextsPerWorker)
	}
	return c.Refused(refused)
}

// CheckEntrySize reports commands that do not fit into one entry of the Raft log.
func CheckEntrySize(cmds []fsm.Command) error {
	if _, err := fsm.EncodeEntry(fsm.Entry{Schema: fsm.SchemaVersion, Commands: cmds}); errors.Is(err, fsm.ErrTooLarge) {
		return fmt.Errorf("the rules and static workers exceed the size limit of %d MiB for one change: add the workers in several steps", fsm.MaxEntryBytes>>20)
	}
	return nil
}

// PreviewTable returns the routing table of a cluster that is formed from c, without any workers.
// c must have passed CheckShared.
func PreviewTable(c *config.Config) *route.Table { return proxy.TableOf(PreviewState(c)) }

// PreviewState returns the state of such a cluster.
func PreviewState(c *config.Config) *fsm.State {
	state, _ := fsm.Preview(emptyNewestState(), formCommand(c))
	return state
}
