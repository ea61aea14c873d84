package console

import (
	"slices"

	"github.com/quorate/quorate/internal/counters"
)

const maxRuleRows = 100

// rulesPage lists the listeners of all replicas, and the rules with the sum of their match counts.
type rulesPage struct {
	Replicas []counters.Replica
	Rules    []ruleRow
	Pager    pager
	Cache    *cacheTotals // nil unless a rule enables the cache
}

type ruleRow struct {
	counters.Rule
	Number int
}

func (c *Console) loadRules(q *request) (any, error) {
	p := &rulesPage{Replicas: q.counters(counters.Query{})}
	var rows []ruleRow
	if own := slices.IndexFunc(p.Replicas, func(r counters.Replica) bool { return r.Name == c.Replica }); own >= 0 {
		for i, rule := range p.Replicas[own].Rules {
			rule.Requests = 0
			for _, r := range p.Replicas {
				if i < len(r.Rules) && r.Rules[i].Matches == rule.Matches { // a replica that lags can have other rules
					rule.Requests += r.Rules[i].Requests
				}
			}
			rows = append(rows, ruleRow{rule, i})
		}
	}
	p.Rules, p.Pager = paginate(q, rows, maxRuleRows)
	p.Cache = sumCacheCounters(p.Replicas)
	return p, nil
}

// cacheTotals is the sum of the replicas' cache counters.
type cacheTotals struct{ counters.Cache }

// sumCacheCounters returns nil if no replica has counters.
func sumCacheCounters(replicas []counters.Replica) (sum *cacheTotals) {
	for _, r := range replicas {
		if r.Cache == nil {
			continue
		}
		if sum == nil {
			sum = new(cacheTotals)
		}
		sum.Add(*r.Cache)
	}
	return sum
}

// Share formats a part of the requests, such as "75%".
func (c *cacheTotals) Share(part uint64) string {
	if c.Requests == 0 {
		return "–"
	}
	return formatRate(100*float64(part)/float64(c.Requests)) + "%"
}
