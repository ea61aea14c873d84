// Package linediff formats the difference between two texts as a unified diff. Unlike the usual libraries, it
// aligns whole blocks before it compares their lines, and can print other text than it has compared.
package linediff

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// A Line is a line of text.
type Line struct {
	Text  string // what is compared
	Shown string // what is printed, for example with a secret masked
	Block string // names the block, which consists of consecutive lines with the same name
}

// context is the number of unchanged lines around a change.
const context = 3

// Unified returns the hunks that turn a into b, each headed by the block of its first change. It returns
// "" if they are equal.
func Unified(a, b []Line) string {
	m := matcher{a: keysOf(a), b: keysOf(b)}
	m.match(pair{}, pair{len(a), len(b)}, true)
	var changes [][2]pair // the start and end of each
	at := pair{}
	for _, p := range append(m.pairs, pair{len(a), len(b)}) {
		if p != at {
			changes = append(changes, [2]pair{at, p})
		}
		at = p.plus(1)
	}
	var out strings.Builder
	write := func(sign string, lines []Line) {
		for _, l := range lines {
			out.WriteString(sign + l.Shown + "\n")
		}
	}
	for len(changes) > 0 {
		n := 1
		for n < len(changes) && changes[n][0].a-changes[n-1][1].a <= 2*context {
			n++
		}
		first, last := changes[0], changes[n-1][1]
		from, to := first[0].plus(-min(context, first[0].a)), last.plus(min(context, len(a)-last.a))
		heading := a[first[0].a:]
		if first[1].b > first[0].b {
			heading = b[first[0].b:]
		}
		fmt.Fprintf(&out, "@@ -%d,%d +%d,%d @@ %s\n", from.a+1, to.a-from.a, from.b+1, to.b-from.b, heading[0].Block)
		for _, c := range changes[:n] {
			write(" ", a[from.a:c[0].a])
			write("-", a[c[0].a:c[1].a])
			write("+", b[c[0].b:c[1].b])
			from = c[1]
		}
		write(" ", a[from.a:to.a])
		changes = changes[n:]
	}
	return out.String()
}

// A key identifies a line by its text, and by the text of its whole block.
type key struct {
	text  string
	block uint64
}

var seed = maphash.MakeSeed()

func keysOf(lines []Line) []key {
	keys := make([]key, 0, len(lines))
	for start, end := 0, 0; start < len(lines); start = end {
		var sum uint64
		for ; end < len(lines) && lines[end].Block == lines[start].Block; end++ {
			sum = sum*31 + maphash.String(seed, lines[end].Text)
		}
		for _, l := range lines[start:end] {
			keys = append(keys, key{l.Text, sum})
		}
	}
	return keys
}

// A pair is a position in both texts.
type pair struct{ a, b int }

func (p pair) plus(n int) pair { return pair{p.a + n, p.b + n} }

// A matcher finds the lines that stay, as patience diff does.
type matcher struct {
	a, b  []key
	pairs []pair
}

func (k key) inBlock(yes bool) key {
	if !yes {
		k.block = 0
	}
	return k
}

// match appends the pairs between two positions. With byBlock, it first matches only the lines of equal blocks.
func (m *matcher) match(from, to pair, byBlock bool) {
	same := func(p pair) bool {
		return from.a < to.a && from.b < to.b && m.a[p.a].inBlock(byBlock) == m.b[p.b].inBlock(byBlock)
	}
	for ; same(from); from = from.plus(1) {
		m.pairs = append(m.pairs, from)
	}
	end := to
	for same(to.plus(-1)) {
		to = to.plus(-1)
	}
	if anchors := m.anchors(from, to, byBlock); len(anchors) > 0 {
		for _, p := range anchors {
			m.match(from, p, byBlock)
			m.pairs, from = append(m.pairs, p), p.plus(1)
		}
		m.match(from, to, byBlock)
	} else if byBlock {
		m.match(from, to, false)
	}
	for ; to != end; to = to.plus(1) {
		m.pairs = append(m.pairs, to)
	}
}

// anchors returns the longest ascending sequence of the lines that occur exactly once in both ranges.
func (m *matcher) anchors(from, to pair, byBlock bool) (list []pair) {
	if from.a == to.a || from.b == to.b {
		return nil
	}
	positions := func(keys []key, start int) map[key]int {
		at := make(map[key]int, len(keys))
		for i, k := range keys {
			if _, twice := at[k.inBlock(byBlock)]; twice {
				at[k.inBlock(byBlock)] = -1
			} else {
				at[k.inBlock(byBlock)] = start + i
			}
		}
		return at
	}
	inA, inB := positions(m.a[from.a:to.a], from.a), positions(m.b[from.b:to.b], from.b)
	type link struct {
		pair
		previous *link
	}
	ends := []*link{nil} // the end of the best sequence of each length
	for i := from.a; i < to.a; i++ {
		k := m.a[i].inBlock(byBlock)
		if j, ok := inB[k]; ok && j >= 0 && inA[k] >= 0 {
			n, _ := slices.BinarySearchFunc(ends[1:], j, func(l *link, j int) int { return cmp.Compare(l.b, j) })
			if n+1 == len(ends) {
				ends = append(ends, nil)
			}
			ends[n+1] = &link{pair{i, j}, ends[n]}
		}
	}
	for l := ends[len(ends)-1]; l != nil; l = l.previous {
		list = append(list, l.pair)
	}
	slices.Reverse(list)
	return list
}
