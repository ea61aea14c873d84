//go:build linux

package main

import (
	"bytes"
	"fmt"
	"html"
)

// The image has two columns of small bar charts, one per main scenario. Each shows the CPU time of
// every proxy relative to the floor.
const (
	picWidth    = 760
	picMargin   = 24
	picGap      = 36
	picColumn   = (picWidth - 2*picMargin - picGap) / 2
	picLabels   = 96 // width of the names to the left of the bars
	picNumbers  = 48 // width of the numbers to the right of the bars
	picBar      = 11
	picRow      = 16
	picHead     = 26 // height of a chart's title
	picFoot     = 18 // space below a chart
	picMaxRatio = 4.0
	picTop      = 76
)

// chart is the bar chart of one scenario.
type chart struct {
	title string
	bars  []bar
}

type bar struct {
	name  string
	value float64
	unit  string // on the floor's bar only: the absolute value that a ratio of 1 stands for
	ours  bool
}

// ratioCharts returns a chart for each main scenario of the pinned series.
func (r *Report) ratioCharts() (charts []chart) {
	for _, o := range r.selectOutcomes(func(o *Outcome, s *scenario) bool { return o.Series == pinned && s.main }) {
		c := chart{title: o.Title}
		for _, p := range allPeers() {
			ratio := o.ratio(p.name, floor, cpu)
			if ratio.rounds == 0 {
				continue
			}
			b := bar{name: r.titleOf(p), value: ratio.value, ours: p.name == "quorate"}
			if p.name == floor {
				b.unit = o.medianOf(floor, cpu).format(0) + " µs"
			}
			c.bars = append(c.bars, b)
		}
		if len(c.bars) > 1 {
			charts = append(charts, c)
		}
	}
	return charts
}

const picStyle = `
  .ground { fill: #ffffff } .title { fill: #1f2328; font-size: 18px; font-weight: 600 }
  .text { fill: #59636e } .head { fill: #1f2328; font-size: 12px; font-weight: 600 }
  .name { fill: #59636e; text-anchor: end } .name.ours { fill: #0f766e; font-weight: 600 }
  .number { fill: #59636e } .number.ours { fill: #0f766e; font-weight: 600 }
  .bar { fill: #c9d1d9 } .bar.unit { fill: #9aa4b0 } .bar.ours { fill: #14a08d }
  .line { stroke: #1f2328; stroke-opacity: .35; stroke-dasharray: 2 2 }
  text { font-family: -apple-system, "Segoe UI", "Noto Sans", Helvetica, Arial, sans-serif; font-size: 11px }
  @media (prefers-color-scheme: dark) {
    .ground { fill: #0d1117 } .title, .head { fill: #f0f6fc } .text, .name, .number { fill: #9198a1 }
    .name.ours, .number.ours { fill: #2dd4bf } .bar { fill: #3d444d } .bar.unit { fill: #656c76 } .bar.ours { fill: #14b8a6 }
    .line { stroke: #f0f6fc }
  }
`

// renderSVG returns all charts as an SVG image.
func (r *Report) renderSVG() []byte {
	charts := r.ratioCharts()
	total := 0
	for _, c := range charts {
		total += c.height()
	}
	// Fill the left column up to half of the total height.
	left, split := 0, 0
	for split < len(charts) && left < total/2 {
		left += charts[split].height()
		split++
	}
	height := picTop + max(left, total-left) + picMargin
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" role="img" aria-label="CPU time of quorate compared with other proxies">`,
		picWidth, height, picWidth, height)
	fmt.Fprintf(&b, "\n<style>%s</style>\n", picStyle)
	fmt.Fprintf(&b, `<rect class="ground" width="%d" height="%d" rx="8"/>`+"\n", picWidth, height)
	drawText(&b, picMargin, 36, "title", "CPU time per request relative to the floor (lower is better)")
	drawText(&b, picMargin, 56, "text", "The floor is a relay that makes only the unavoidable system calls. One core per proxy, "+r.Started.Format("2006-01-02")+".")
	y := picTop
	for i, c := range charts {
		x := picMargin
		if i >= split {
			x += picColumn + picGap
		}
		if i == split {
			y = picTop
		}
		c.draw(&b, x, y)
		y += c.height()
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

func (c chart) height() int { return picHead + len(c.bars)*picRow + picFoot }

func (c chart) draw(b *bytes.Buffer, x, y int) {
	drawText(b, x, y+12, "head", c.title)
	zero := x + picLabels
	scale := float64(picColumn-picLabels-picNumbers) / picMaxRatio
	at := func(v float64) float64 { return float64(zero) + min(v, picMaxRatio)*scale }
	top := y + picHead
	fmt.Fprintf(b, `<line class="line" x1="%.1f" y1="%d" x2="%.1f" y2="%d"/>`+"\n", at(1), top-4, at(1), top+len(c.bars)*picRow-2)
	for i, bar := range c.bars {
		class := ""
		switch {
		case bar.ours:
			class = " ours"
		case bar.unit != "":
			class = " unit"
		}
		row := top + i*picRow
		drawText(b, zero-8, row+9, "name"+class, bar.name)
		fmt.Fprintf(b, `<rect class="bar%s" x="%d" y="%d" width="%.1f" height="%d" rx="2"/>`+"\n", class, zero, row, at(bar.value)-float64(zero), picBar)
		number := fmt.Sprintf("%.2f", bar.value)
		if bar.value > picMaxRatio {
			number = "▸ " + number
		}
		if bar.unit != "" {
			number += " = " + bar.unit
		}
		drawText(b, int(at(bar.value)+5), row+9, "number"+class, number)
	}
}

func drawText(b *bytes.Buffer, x, y int, class, s string) {
	fmt.Fprintf(b, `<text class="%s" x="%d" y="%d">%s</text>`+"\n", class, x, y, html.EscapeString(s))
}
