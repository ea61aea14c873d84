package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// The functions in this file return SVG path data for a view box that is 100 units high and one
// unit wide per timeline step.

// barsPath draws a bar for each value. If the below argument is not nil, bar i is stacked on a bar
// of height below[i]. Every nonzero value gets a visible minimum height.
func barsPath(values, below []int, top float64) string {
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
		fmt.Fprintf(&b, "M%d %sh1v-%sh-1z", i, formatFloat(max(high, 100-ground)), formatFloat(high))
	}
	return b.String()
}

// The range of the logarithmic latency axis, from bottom to top.
const (
	minLatency = 100 * time.Microsecond
	maxLatency = 10 * time.Second
)

// latencyY returns the y coordinate of a latency, measured from the top.
func latencyY(d time.Duration) float64 {
	d = min(max(d, minLatency), maxLatency)
	return 100 * (1 - math.Log(float64(d)/float64(minLatency))/math.Log(float64(maxLatency)/float64(minLatency)))
}

// bandsPath draws, for each step i, a band between the latencies from[i] and to[i].
func bandsPath(from, to []time.Duration) string {
	var b strings.Builder
	for i := range from {
		if to[i] > 0 {
			high, low := latencyY(to[i]), latencyY(from[i])
			fmt.Fprintf(&b, "M%d %sh1v%sh-1z", i, formatFloat(high), formatFloat(max(3, low-high)))
		}
	}
	return b.String()
}

// spansPath draws a box for each period, with a visible minimum width.
func (l *Line) spansPath(list []Span) string {
	least := float64(l.stepCount()) / 250
	var b strings.Builder
	for _, s := range list {
		from, long := float64(s.From)/float64(l.Step), float64(s.To-s.From)/float64(l.Step)
		fmt.Fprintf(&b, "M%s 0h%sv100h-%sz", formatFloat(from), formatFloat(max(least, long)), formatFloat(max(least, long)))
	}
	return b.String()
}

func (l *Line) stepCount() int { return len(l.Requests.OK) }

// formatFloat formats f with at most two decimals.
func formatFloat(f float64) string {
	return strconv.FormatFloat(math.Round(f*100)/100, 'f', -1, 64)
}
