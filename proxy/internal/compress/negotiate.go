package compress

import (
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
	anyCoding // the wildcard of Accept-Encoding
)

func (c Coding) String() string { return [...]string{"identity", "gzip", "zstd"}[c] }

// Accepted holds the preferences in the Accept-Encoding headers of a request.
type Accepted struct {
	listed [anyCoding + 1]bool
	weight [anyCoding + 1]float32
}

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
		case name == "*":
			c = anyCoding
		case !strings.EqualFold(name, "identity"):
			continue
		}
		a.listed[c], a.weight[c] = true, 1
		if weighted {
			a.weight[c] = parseWeight(parameter)
		}
	}
}

func parseWeight(parameter string) float32 {
	name, value, _ := strings.Cut(parameter, "=")
	q, err := strconv.ParseFloat(strings.TrimSpace(value), 32)
	isInRange := q >= 0 && q <= 1 // false for NaN
	if err != nil || !isInRange || !strings.EqualFold(strings.TrimSpace(name), "q") {
		return 0
	}
	return float32(q)
}

func (a *Accepted) weightOf(c Coding) float32 {
	if a.listed[c] {
		return a.weight[c]
	}
	return a.weight[anyCoding]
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
	case zstd == gzip && oneBlock && a.listed[Zstd]:
		return Zstd
	}
	return Gzip
}
