//go:build linux

package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// A bundler generates minified scripts and style sheets. They compress about as well as real libraries, because their
// names follow Zipf's law, and their statements come from a small grammar.
type bundler struct {
	random *rand.Rand
	ranks  *rand.Zipf
	names  []string
}

func newBundler(seed uint64) *bundler {
	words := strings.Fields(`get set add remove create update render handle parse format is has to on node element value state props
		event listener child parent index item list key type name data options config context target source length width height
		style class attribute text input form table row column cell dialog menu panel select focus scroll request response error`)
	b := &bundler{random: rand.New(rand.NewPCG(seed, 1)), names: make([]string, 3000)}
	b.ranks = rand.NewZipf(b.random, 1.1, 4, uint64(len(b.names)-1))
	for i := range b.names {
		b.names[i] = b.oneOf(words...)
		for range b.random.IntN(3) {
			word := b.oneOf(words...)
			b.names[i] += strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return b
}

func (b *bundler) oneOf(list ...string) string { return list[b.random.IntN(len(list))] }

func (b *bundler) name() string { return b.names[b.ranks.Uint64()] }

func (b *bundler) variable() string {
	return b.oneOf("e", "e", "t", "t", "n", "r", "i", "o", "a", "s", "u", "c", "l", "this")
}

func (b *bundler) expression(depth int) string {
	kinds := 9
	if depth == 0 {
		kinds = 5 // only those without further expressions
	}
	switch b.random.IntN(kinds) {
	case 0:
		return b.variable()
	case 1, 2:
		return b.variable() + "." + b.name()
	case 3:
		return b.oneOf("null", "void 0", "!0", "!1", "[]", "{}", strconv.Itoa(b.random.IntN(1000)))
	case 4:
		return `"` + b.name() + " " + b.name() + `"`
	case 5, 6:
		return fmt.Sprintf("%s.%s(%s)", b.variable(), b.name(), b.expression(depth-1))
	case 7:
		return b.expression(depth-1) + b.oneOf("===", "!==", "&&", "||", "+") + b.expression(depth-1)
	}
	return fmt.Sprintf("function(e,t){%s}", b.statement(depth-1))
}

func (b *bundler) statement(depth int) string {
	switch b.random.IntN(4) {
	case 0:
		return fmt.Sprintf("var %s=%s;", b.oneOf("n", "r", "i", "o"), b.expression(depth))
	case 1:
		return fmt.Sprintf("if(%s)return %s;", b.expression(depth), b.expression(depth))
	}
	return fmt.Sprintf("%s.%s=%s;", b.variable(), b.name(), b.expression(depth))
}

func (b *bundler) function() string {
	return fmt.Sprintf("function %s(e,t){%s%s}", b.name(), b.statement(3), b.statement(3))
}

func (b *bundler) styleRule() string {
	rule := fmt.Sprintf(".ui-%s .ui-%s{", strings.ToLower(b.name()), strings.ToLower(b.name()))
	for range 1 + b.random.IntN(4) {
		size := fmt.Sprintf("%dpx", 4*b.random.IntN(8))
		color := fmt.Sprintf("#%06x", b.ranks.Uint64()*5591%(1<<24))
		rule += b.oneOf("margin:"+size, "padding:0 "+size, "color:"+color, "border:1px solid "+color, "display:flex", "position:relative") + ";"
	}
	return rule + "}"
}

// fill returns at least n bytes that consist of the results of part.
func fill(n int, part func() string) (content []byte) {
	for len(content) < n {
		content = append(content, part()...)
	}
	return content
}
