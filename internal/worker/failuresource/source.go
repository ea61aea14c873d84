// Package failuresource finds the path or the client that accounts for most of an application's failed
// requests, and writes the rule that would exempt them. It only informs the operator: no judgement depends
// on it. Its input comes from the request search, so a reader sees nothing that their role does not allow.
package failuresource

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// sampleSize is the number of the latest failures that are examined.
const sampleSize = 200

// Query returns the request search for an application that has had a number of errors in the last minute,
// mostly with one outcome. It is nil if that outcome does not depend on the request.
func Query(id appid.ID, cause outcome.Kind, errors uint64) url.Values {
	if !cause.BlamesWorker() && cause != outcome.Vanished {
		return nil
	}
	period := time.Minute
	if errors < errorrate.MinFailures {
		period = errorrate.BadMinutesPeriod
	}
	return url.Values{"context": {id.String()}, "outcome": {cause.String()}, "judged": {"true"},
		"since": {period.String()}, "limit": {strconv.Itoa(sampleSize)}}
}

// A Source describes where most failures come from.
type Source struct {
	Finding string // in sentences
	Rule    string // an item of shared.rules in YAML, or "" if the failures cannot be expected
}

// Find returns the source of more than half of the requests that Query has found, or nil.
func Find(id appid.ID, failures []requestlog.Request) *Source {
	// A path without a host name also selects the sites at that path.
	failures = slices.DeleteFunc(slices.Clone(failures), func(r requestlog.Request) bool { return r.Site != id.Host })
	if len(failures) < errorrate.MinFailures {
		return nil
	}
	path, ofPath := mainPath(failures, string(id.Path))
	client, ofClient := mainClient(failures)
	var shares []string
	if ofPath != nil {
		shares = append(shares, fmt.Sprintf("%d were for %s", len(ofPath), path))
	}
	if ofClient != nil {
		shares = append(shares, fmt.Sprintf("%d came from %s", len(ofClient), client))
	}
	if shares == nil {
		return nil
	}
	s := &Source{Finding: fmt.Sprintf("Of the last %d such requests, %s.", len(failures), strings.Join(shares, ", and "))}
	switch kind := failures[0].Kind; {
	case !kind.BlamesWorker(), kind == outcome.Hung, id.Path.IsTCP(): // rules do not apply to connections
	case ofPath != nil:
		s.Rule = ruleFor(ofPath, path.matcher())
	default:
		s.Finding += " That address can be a proxy for all users."
		path, _ = mainPath(ofClient, "")
		s.Rule = ruleFor(ofClient, path.matcher(), fmt.Sprintf("clients: [%q]", netip.PrefixFrom(client, client.BitLen())))
	}
	return s
}

// A pathPattern is a decoded path, or a prefix of whole segments.
type pathPattern struct {
	path     string
	isPrefix bool
}

func (p pathPattern) String() string {
	if p.isPrefix {
		return "paths below " + p.path
	}
	return p.path
}

// mainPath returns the narrowest pattern that has most of the requests, and those requests. A prefix that
// covers the whole context says nothing.
func mainPath(failures []requestlog.Request, context string) (main pathPattern, requests []requestlog.Request) {
	counts := map[pathPattern]int{}
	for _, r := range failures {
		for _, p := range patternsOf(r.Path) {
			counts[p]++
		}
	}
	for p, n := range counts {
		coversContext := p.isPrefix && strings.HasPrefix(context+"/", p.path+"/")
		if 2*n > len(failures) && len(p.path) > len(main.path) && !coversContext {
			main = p
		}
	}
	for _, r := range failures {
		if slices.Contains(patternsOf(r.Path), main) {
			requests = append(requests, r)
		}
	}
	return main, requests
}

// patternsOf returns the patterns that match a recorded path. They end before a segment that is not plain.
func patternsOf(recorded string) (list []pathPattern) {
	rest, isPath := strings.CutPrefix(recorded, "/")
	path := ""
	for hasMore := isPath; hasMore; {
		var encoded string
		encoded, rest, hasMore = strings.Cut(rest, "/")
		segment, err := url.PathUnescape(encoded)
		if err != nil || !isPlain(segment) || (segment == "" && hasMore) {
			break
		}
		path += "/" + segment
		list = append(list, pathPattern{path, hasMore})
	}
	return list
}

// isPlain reports whether a client's text is complete, and means the same in a terminal and in a rule.
func isPlain(segment string) bool {
	isSpecial := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-._~:@+,=!", r)
	}
	return segment != "." && segment != ".." && !strings.ContainsFunc(segment, isSpecial)
}

// mainClient returns the address that has sent most of the requests, and those requests.
func mainClient(failures []requestlog.Request) (netip.Addr, []requestlog.Request) {
	byClient := map[string][]requestlog.Request{}
	for _, r := range failures {
		byClient[r.Client] = append(byClient[r.Client], r)
	}
	for client, requests := range byClient {
		address, err := netip.ParseAddr(client)
		if err == nil && 2*len(requests) > len(failures) {
			return address.WithZone("").Unmap(), requests
		}
	}
	return netip.Addr{}, nil
}
