package compress

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A Coding is a content coding (RFC 9110, section 8.4.1).
type Coding uint8

// The codings.
const (
	Identity Coding = iota
	Gzip
	Zstd
	Brotli    // only for stored bodies and precompressed files
	anyCoding // the wildcard of Accept-Encoding
)

func (c Coding) String() string { return [...]string{"identity", "gzip", "zstd", "br"}[c] }

// Accepted holds the preferences in the Accept-Encoding headers of a request.
type Accepted struct {
	listed uint8                 // one bit for each coding
	weight [anyCoding + 1]uint16 // in thousandths
}

const maxWeight = 1000

func (a *Accepted) lists(c Coding) bool { return a.listed&(1<<c) != 0 }

// Add adds the value of one header. A malformed weight counts as 0.
func (a *Accepted) Add(value string) {
	for item := range strings.SplitSeq(value, ",") {
		name, parameter, weighted := strings.Cut(item, ";")
		var c Coding
		switch name = strings.TrimSpace(name); {
		case strings.EqualFold(name, "gzip"), strings.EqualFold(name, "x-gzip"):
			c = Gzip
		case strings.EqualFold(name, "zstd"):
			c = Zstd
		case strings.EqualFold(name, "br"):
			c = Brotli
		case name == "*":
			c = anyCoding
		case !strings.EqualFold(name, "identity"):
			continue
		}
		a.listed |= 1 << c
		a.weight[c] = maxWeight
		if weighted {
			a.weight[c] = parseWeight(parameter)
		}
	}
}

func parseWeight(parameter string) uint16 {
	name, value, _ := strings.Cut(parameter, "=")
	q, err := strconv.ParseFloat(strings.TrimSpace(value), 32)
	isInRange := q > 0 && q <= 1 // false for NaN
	if err != nil || !isInRange || !strings.EqualFold(strings.TrimSpace(name), "q") {
		return 0
	}
	return max(1, uint16(math.Round(q*maxWeight)))
}

func (a *Accepted) weightOf(c Coding) uint16 {
	if a.lists(c) {
		return a.weight[c]
	}
	return a.weight[anyCoding]
}

// takes reports whether the client likes a coding at least as much as none.
func (a *Accepted) takes(c Coding) bool {
	weight := a.weightOf(c)
	return weight > 0 && weight >= a.weightOf(Identity)
}

// Choose returns the coding with the highest weight. If gzip and zstd are equal, it takes zstd only
// for a body of one block and a client that names zstd, because a longer body has several frames,
// and not every zstd decoder continues after the first.
func (a *Accepted) Choose(oneBlock bool) Coding {
	gzip, zstd := a.weightOf(Gzip), a.weightOf(Zstd)
	switch best := max(gzip, zstd); {
	case best == 0 || best < a.weightOf(Identity):
		return Identity
	case zstd > gzip:
		return Zstd
	case zstd == gzip && oneBlock && a.lists(Zstd):
		return Zstd
	}
	return Gzip
}

// Ranked appends the codings that the client likes at least as much as none, the preferred one first. Among
// equals, the one that usually compresses better comes first.
func (a *Accepted) Ranked(list []Coding) []Coding {
	for _, c := range []Coding{Brotli, Zstd, Gzip} {
		if a.takes(c) {
			list = append(list, c)
		}
	}
	slices.SortStableFunc(list, func(x, y Coding) int { return cmp.Compare(a.weightOf(y), a.weightOf(x)) })
	return list
}
