//go:build linux

package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
)

// sizingScenarios are the scenarios from which the sizing advice follows.
var sizingScenarios = []string{"browser", "get1k", "table", "tls-connect"}

// docsPage is the path of a page with a generated block, relative to the manual's directory.
type docsPage string

const (
	// summaryPage is for operators. It has the chart, what users notice, and the figures for sizing.
	summaryPage docsPage = "performance.md"
	// resultsPage is for contributors. It has all other tables.
	resultsPage docsPage = "internals/benchmark-results.md"
)

var docsPages = []docsPage{summaryPage, resultsPage}

// markdown formats the results as the generated block of a page. Each table is on one page, and
// both pages state the conditions of the run.
func (r *Report) markdown(page docsPage) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s, %s. %s.\n", r.Started.Format("2006-01-02"), r.Machine, r.formatVersions())
	if r.Short {
		b.WriteString("\n**These results are from a short run and are approximate.**\n")
	}
	otherCPU, connections := 0.0, 0.0
	for _, o := range r.Outcomes {
		otherCPU = max(otherCPU, o.Others)
		if o.Kind == kindIdle {
			connections = max(connections, o.medianOf("quorate", idleConns).value)
		}
	}
	if otherCPU > maxOtherCPU {
		fmt.Fprintf(&b, "\n**Other processes used up to %.0f%% of the CPUs, so these results are approximate.**\n", otherCPU*100)
	}
	if page == summaryPage {
		b.WriteString("\n![CPU time per request compared with other proxies](performance.svg)\n")
	}
	for _, t := range []table{{
		page:    summaryPage,
		heading: "Everyday traffic",
		caption: "CPU time per request in µs, with the default number of threads.",
		rows:    func(_ *Outcome, s *scenario) bool { return s.name == "everyday" },
		metrics: []*metric{cpu}, over: []string{bestPeer},
	}, {
		page:    resultsPage,
		heading: "CPU time on one core",
		caption: "CPU time per request in µs. In parentheses: the ratio to the floor.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Series == pinned && o.hasCPUPerRequest() },
		metrics: []*metric{cpu}, overFloor: true, over: []string{bestPeer},
	}, {
		page:    resultsPage,
		heading: "CPU time without pinning",
		caption: "The same, with the proxy, the workers and the clients sharing all cores.",
		rows: func(o *Outcome, s *scenario) bool {
			return o.Series == unpinned && o.hasCPUPerRequest() && s.name != "everyday"
		},
		metrics: []*metric{cpu}, overFloor: true, over: []string{bestPeer},
	}, {
		page:    summaryPage,
		heading: "Latency",
		caption: "p50 / p99 in µs. The ratios compare p99.",
		rows:    func(o *Outcome, s *scenario) bool { return o.Kind == kindLatency && s.delay.Max == 0 },
		metrics: []*metric{p50, p99}, overFloor: true, over: []string{"haproxy", bestPeer},
	}, {
		page:    summaryPage,
		heading: "Uneven workers",
		caption: "Percent of the requests over 200 ms / mean / p99 in ms, with three replicas. The ratio compares p99.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindUneven },
		metrics: []*metric{delayed, meanWait, p99Wait}, over: []string{bestPeer},
	}, {
		page:    summaryPage,
		heading: "Distant clients",
		caption: "Duration of an upload in ms.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindUpload },
		metrics: []*metric{duration}, over: []string{bestPeer},
	}, {
		page:    summaryPage,
		heading: "Bursts of handshakes",
		caption: "Duration of the burst / longest wait of a connected client, in ms. The ratio compares the wait.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindBurst },
		metrics: []*metric{duration, longestWait}, over: []string{"haproxy"},
	}, {
		page:    resultsPage,
		heading: "Reuse of worker connections",
		caption: "Percent of the requests that open a connection. The other proxies send no server name.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindReuse },
		metrics: []*metric{opened},
	}, {
		page:    resultsPage,
		heading: "CPU time of an idle cluster",
		caption: "Percent of a core for all replicas together.",
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindTrio },
		metrics: []*metric{idleCPU},
	}, {
		page:    resultsPage,
		heading: "Memory of idle connections",
		caption: fmt.Sprintf("Resident memory per connection in KiB, with %s connections.", textfmt.GroupDigits(fmt.Sprintf("%.0f", connections))),
		rows:    func(o *Outcome, _ *scenario) bool { return o.Kind == kindIdle },
		metrics: []*metric{idleMemory}, over: []string{"haproxy", bestPeer},
	}, {
		page:    resultsPage,
		heading: "CPU time of idle connections",
		caption: "Percent of a core for all connections / ms until clients' disconnects have reached the workers.",
		rows:    func(o *Outcome, s *scenario) bool { return o.Kind == kindIdle && s.job.isStream() },
		metrics: []*metric{idleCPU, disconnect},
	}, {
		page:    summaryPage,
		heading: "Throughput and memory on one core",
		caption: "Requests per second / resident memory in MiB.",
		rows: func(o *Outcome, s *scenario) bool {
			return o.Series == pinned && slices.Contains(sizingScenarios, s.name)
		},
		metrics: []*metric{throughput, rss},
	}} {
		if t.page == page {
			r.writeTable(&b, t)
		}
	}
	return b.Bytes()
}

// hasCPUPerRequest reports whether the outcome belongs in the tables of CPU time per request.
func (o *Outcome) hasCPUPerRequest() bool {
	return o.Kind == kindThroughput || o.Kind == kindLatency || o.Kind == kindReuse
}

// table describes a Markdown table with a row per outcome and a column per proxy.
type table struct {
	page             docsPage
	heading, caption string
	rows             func(*Outcome, *scenario) bool
	metrics          []*metric // the values in a cell; ratios compare the last one
	overFloor        bool      // add the ratio to the floor to each cell
	over             []string  // add a column with quorate's ratio to each of these peers
}

// writeTable writes t, or nothing if t has no rows.
func (r *Report) writeTable(b *bytes.Buffer, t table) {
	outcomes := r.selectOutcomes(t.rows)
	if len(outcomes) == 0 {
		return
	}
	titles := map[string]string{bestPeer: bestPeer}
	header := []string{"Scenario"}
	var peers []string
	for _, p := range allPeers() {
		titles[p.name] = r.titleOf(p)
		if slices.ContainsFunc(outcomes, func(o *Outcome) bool { return o.cellOf(p.name) != nil }) {
			peers, header = append(peers, p.name), append(header, titles[p.name])
		}
	}
	for _, over := range t.over {
		header = append(header, "quorate ÷ "+titles[over])
	}
	fmt.Fprintf(b, "\n### %s\n\n%s\n\n| %s |\n|---|%s\n", t.heading, t.caption, strings.Join(header, " | "), strings.Repeat("--:|", len(header)-1))
	mixed := slices.ContainsFunc(outcomes, func(o *Outcome) bool { return o.Series != outcomes[0].Series })
	for _, o := range outcomes {
		row := []string{o.Title}
		if mixed {
			row[0] += ", " + o.Series
		}
		for _, peer := range peers {
			row = append(row, t.formatCell(o, peer))
		}
		for _, over := range t.over {
			row = append(row, o.ratio("quorate", over, t.metrics[len(t.metrics)-1]).formatRatio())
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
}

func (t table) formatCell(o *Outcome, peer string) string {
	switch c := o.cellOf(peer); {
	case c == nil:
		return "–"
	case c.Err != "" || o.Err != "":
		return "**failed**"
	}
	var values []string
	for _, m := range t.metrics {
		values = append(values, textfmt.GroupDigits(o.medianOf(peer, m).format(m.decimals)))
	}
	text := strings.Join(values, " / ")
	if ratio := o.ratio(peer, floor, t.metrics[len(t.metrics)-1]); t.overFloor && peer != floor && ratio.rounds > 0 {
		text += " (" + ratio.format(2) + ")"
	}
	return text
}

// selectOutcomes returns the wanted outcomes in the order of allScenarios.
func (r *Report) selectOutcomes(wanted func(*Outcome, *scenario) bool) (outcomes []*Outcome) {
	for _, s := range allScenarios() {
		for _, o := range r.Outcomes {
			if o.Scenario == s.name && wanted(o, s) {
				outcomes = append(outcomes, o)
			}
		}
	}
	return outcomes
}

// titleOf returns a proxy's name. The names of other proxies include the major and minor version.
func (r *Report) titleOf(p *peer) string {
	if parts := strings.Split(r.Versions[p.name], "."); isCompetitor(p.name) && len(parts) > 1 {
		return p.title + " " + parts[0] + "." + parts[1]
	}
	return p.title
}
