// Package tally provides sharded counters and histograms, which CPUs can update without contending
// for a cache line. Each exchange adds to its own shard, and only a scrape reads them all.
//
//	exchange of shard 0 ──► [ n ] ─┐
//	exchange of shard 1 ──► [ n ] ─┼─► Value, Metric: the sum, at a scrape
//	exchange of shard 2 ──► [ n ] ─┘
//
// The caller assigns each pooled exchange a shard once, for example in round-robin order. A
// sync.Pool tends to return an exchange to the CPU that last used it, so the shard stays in that
// CPU's cache. The shard is only a hint: any int is valid, goroutines can share a shard, and a
// value added in one shard can be subtracted in another.
//
// Updates never allocate, lock or fail. A sum is not a snapshot: it may or may not include
// concurrent updates, but no update is lost or counted twice.
package tally

import (
	"fmt"
	"math/bits"
	"runtime"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

// lineWords is the alignment of shards in words. It is 128 bytes, because CPUs prefetch 64-byte
// cache lines in pairs.
const lineWords = 16

// maxShards bounds the memory per series on hosts with many CPUs.
const maxShards = 64

// Shards returns the recommended number of shards: GOMAXPROCS rounded up to a power of two, and at
// most 64.
func Shards() int { return roundUp(runtime.GOMAXPROCS(0)) }

func roundUp(n int) int {
	return min(1<<bits.Len(uint(max(n, 1)-1)), maxShards)
}

// cells stores counters shard by shard, with each shard padded to whole cache lines.
type cells struct {
	words  []atomic.Int64
	stride int // words per shard
	mask   int // the number of shards minus 1
}

// newCells allocates n words per shard. shards is rounded up to a power of two.
func newCells(shards, n int) cells {
	shards = roundUp(shards)
	stride := (n + lineWords - 1) / lineWords * lineWords
	return cells{words: make([]atomic.Int64, shards*stride), stride: stride, mask: shards - 1}
}

func (c *cells) shardWords(shard int) []atomic.Int64 {
	from := (shard & c.mask) * c.stride
	return c.words[from : from+c.stride]
}

func (c *cells) sum(i int) (n int64) {
	for ; i < len(c.words); i += c.stride {
		n += c.words[i].Load()
	}
	return n
}

// A Group is a set of counters that are updated together. They are adjacent in memory, so up to 16
// counters take one line per shard.
type Group struct{ cells cells }

// NewGroup returns a group of counters numbered 0 to size-1. shards is rounded up to a power of
// two.
func NewGroup(shards, size int) *Group { return &Group{newCells(shards, size)} }

// Add adds n to counter i in the given shard. n can be negative, and any int is a valid shard. Add
// panics if i is beyond the group's size rounded up to a multiple of 16.
func (g *Group) Add(shard, i int, n int64) { g.cells.shardWords(shard)[i].Add(n) }

// Value returns the sum of counter i over all shards.
func (g *Group) Value(i int) int64 { return g.cells.sum(i) }

// Label returns name as a valid label value, with invalid UTF-8 bytes escaped in the form \xE9. A
// single invalid label would otherwise fail the whole scrape.
func Label(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	var b strings.Builder
	for i := 0; i < len(name); {
		r, size := utf8.DecodeRuneInString(name[i:])
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&b, `\x%02X`, name[i])
		} else {
			b.WriteString(name[i : i+size])
		}
		i += size
	}
	return b.String()
}

// Metric returns counter i as a Prometheus metric. kind is prometheus.CounterValue or GaugeValue.
// It panics if labels do not match d.
func (g *Group) Metric(i int, d *prometheus.Desc, kind prometheus.ValueType, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, kind, float64(g.Value(i)), labels...)
}
