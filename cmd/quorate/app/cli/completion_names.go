package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// A nameSource returns the candidates for a completion, in any order and with duplicates.
type nameSource func(*nameQuery) []string

// A nameQuery is the input of a nameSource.
type nameQuery struct {
	ctx   context.Context
	g     *cmdutil.Globals
	args  []string // the positional arguments so far
	typed string   // the start of the word to complete
}

// fetch calls an endpoint without parameters. A completion cannot report errors, so the response is
// empty after one.
func (q *nameQuery) fetch[Q, R any](e endpoint.Endpoint[Q, R]) (response R) {
	replica, err := q.g.NewClient(&q.g.Streams)
	if err != nil {
		return response
	}
	var request Q
	response, _, _ = e.Call(q.ctx, replica, request)
	return response
}

// collectNames returns the name of each item.
func collectNames[T any](items []T, name func(T) string) []string {
	names := make([]string, len(items))
	for i, item := range items {
		names[i] = name(item)
	}
	return names
}

// words returns a source of fixed names. Without any, it only stops the shell from offering files.
func words(names ...string) nameSource {
	return func(*nameQuery) []string { return names }
}

var requestOrders = words("time", "count", "errors")

func allOps(*nameQuery) []string { return append(history.RecordedOps(), history.ObservedOps()...) }

// settings returns each key as "KEY=" or, once a key has been typed, its enumerated values.
func settings(q *nameQuery) (names []string) {
	typedKey, _, hasValue := strings.Cut(q.typed, "=")
	for _, key := range new(config.Config).Keys() {
		if !hasValue {
			names = append(names, key.Name+"=")
		} else if key.Name == typedKey {
			return collectNames(key.Words, func(word string) string { return key.Name + "=" + word })
		}
	}
	return names
}

func workerNames(q *nameQuery) []string {
	return collectNames(q.fetch(api.ListWorkers).Workers, func(w api.Worker) string { return w.Route })
}

// releasableWorkers also returns the unregistered workers that are still drained or held.
func releasableWorkers(q *nameQuery) []string {
	list := q.fetch(api.ListWorkers)
	registered := collectNames(list.Workers, func(w api.Worker) string { return w.Route })
	return append(registered, collectNames(list.Away, func(a api.Away) string { return a.Route })...)
}

func domainNames(q *nameQuery) []string {
	return collectNames(q.fetch(api.ListWorkers).Workers, func(w api.Worker) string { return w.Domain })
}

func zoneNames(q *nameQuery) []string {
	names, _ := deploy.ZonesOf(q.fetch(api.GetSettings)) // a completion cannot report errors
	return names
}

func balancerNames(q *nameQuery) []string {
	return collectNames(q.fetch(api.ListWorkers).Workers, func(w api.Worker) string { return w.Balancer })
}

// selectContexts returns the contexts of the workers that args names, or of all if it names none.
func selectContexts(workers []api.Worker, args []string) (contexts []api.Context) {
	isNamed := func(w api.Worker) bool { return slices.Contains(args, w.Route) }
	all := !slices.ContainsFunc(workers, isNamed)
	for _, w := range workers {
		if all || isNamed(w) {
			contexts = append(contexts, w.Contexts...)
		}
	}
	return contexts
}

func contextPaths(q *nameQuery) []string {
	contexts := selectContexts(q.fetch(api.ListWorkers).Workers, q.args)
	hosts := map[string]string{} // by path, the host of an application
	isShared := map[string]bool{}
	for _, c := range contexts {
		host, known := hosts[c.Path]
		isShared[c.Path] = isShared[c.Path] || (known && host != c.Host)
		hosts[c.Path] = c.Host
	}
	return collectNames(contexts, func(c api.Context) string {
		if isShared[c.Path] {
			return c.Host + c.Path
		}
		return c.Path
	})
}

func aliasNames(q *nameQuery) (names []string) {
	list := q.fetch(api.ListWorkers)
	for _, c := range selectContexts(list.Workers, q.args) {
		names = append(names, c.Aliases...)
	}
	for _, o := range list.Outages {
		names = append(names, o.Aliases...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "*" })
}

func outagePaths(q *nameQuery) []string {
	return collectNames(q.fetch(api.ListWorkers).Outages, func(o api.Outage) string { return o.Context })
}

// forgettableHosts returns the remembered host names that no worker has.
func forgettableHosts(q *nameQuery) (names []string) {
	for _, h := range q.fetch(api.ListHosts).Hosts {
		if !h.Registered {
			names = append(names, h.Name)
		}
	}
	return names
}

// replicaNames returns the name of each replica, or its ID if another replica has the same name.
func replicaNames(q *nameQuery) []string {
	replicas := q.fetch(api.GetStatus).Replicas
	return collectNames(replicas, func(r api.Replica) string {
		hasSameName := func(other api.Replica) bool { return other.Name == r.Name && other.ID != r.ID }
		if slices.ContainsFunc(replicas, hasSameName) {
			return textfmt.ShortID(r.ID)
		}
		return r.Name
	})
}

func floatingIPs(q *nameQuery) []string {
	return collectNames(q.fetch(api.GetStatus).FloatingIPs, func(f api.FloatingIP) string { return f.Address })
}

// certificateHosts returns the hosts of the ACME certificates, which are the ones that can be renewed.
func certificateHosts(q *nameQuery) (names []string) {
	for _, c := range q.fetch(api.GetStatus).Certificates {
		if c.Source == api.CertificateFromACME {
			names = append(names, c.Names...)
		}
	}
	return names
}

func rolloutPaths(q *nameQuery) []string {
	return collectNames(q.fetch(api.ListRollouts).Rollouts, func(r api.Rollout) string { return r.Name() })
}

// tokenNames returns the tokens that can be revoked, which excludes those of admin.tokens_file.
func tokenNames(q *nameQuery) (names []string) {
	for _, t := range q.fetch(api.ListTokens).Tokens {
		if !t.File {
			names = append(names, t.Name)
		}
	}
	return names
}
