package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Pictures are paths of SVG in a box that is as wide as the time line has steps, and 100 high.

// bars draws a bar for each value, standing on those of below. Whatever is above 0 can be seen.
func bars(values, below []int, top float64) string {
	const least = 5
	var b strings.Builder
	for i, v := range values {
		if v == 0 {
			continue
		}
		ground := 0.0
		if below != nil {
			ground = 100 * float64(below[i]) / top
		}
		high := max(least, 100*float64(v)/top)
		fmt.Fprintf(&b, "M%d %sh1v-%sh-1z", i, short(max(high, 100-ground)), short(high))
	}
	return b.String()
}

// Times are drawn by their logarithm, from fastest at the ground to slowest at the top.
const (
	fastest = 100 * time.Microsecond
	slowest = 10 * time.Second
)

// height is where a time lies, from above.
func height(d time.Duration) float64 {
	d = min(max(d, fastest), slowest)
	return 100 * (1 - math.Log(float64(d)/float64(fastest))/math.Log(float64(slowest)/float64(fastest)))
}

// bands draws a band from one time to another for each step.
func bands(from, to []time.Duration) string {
	var b strings.Builder
	for i := range from {
		if to[i] > 0 {
			high, low := height(to[i]), height(from[i])
			fmt.Fprintf(&b, "M%d %sh1v%sh-1z", i, short(high), short(max(3, low-high)))
		}
	}
	return b.String()
}

// spans draws when something was. Whatever was can be seen.
func (l *Line) spans(list []Span) string {
	least := float64(l.steps()) / 250
	var b strings.Builder
	for _, s := range list {
		from, long := float64(s.From)/float64(l.Step), float64(s.To-s.From)/float64(l.Step)
		fmt.Fprintf(&b, "M%s 0h%sv100h-%sz", short(from), short(max(least, long)), short(max(least, long)))
	}
	return b.String()
}

func (l *Line) steps() int { return len(l.Requests.OK) }

// short prints a number with two decimals at most.
func short(f float64) string {
	return strconv.FormatFloat(math.Round(f*100)/100, 'f', -1, 64)
}
