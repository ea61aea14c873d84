//go:build linux

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

// Report holds all results of a run. It is the format of the -json file.
type Report struct {
	Started  time.Time
	Took     time.Duration
	Machine  string
	Short    bool
	Rounds   int
	Duration time.Duration
	Versions map[string]string
	Outcomes []*Outcome
}

func (r *Report) initFrom(b *bench) {
	r.Started = time.Now().UTC().Truncate(time.Second)
	r.Machine = describeHost()
	r.Short, r.Rounds, r.Duration = b.short, b.rounds, b.duration
}

// describeHost describes the CPU, the kernel and the Go version.
func describeHost() string {
	model := "unknown CPU"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	var u syscall.Utsname
	kernel := "Linux"
	if syscall.Uname(&u) == nil {
		var release []byte
		for _, c := range u.Release {
			if c == 0 {
				break
			}
			release = append(release, byte(c))
		}
		number, _, _ := strings.Cut(string(release), "-")
		kernel += " " + number
	}
	return fmt.Sprintf("%d CPUs (%s), %s, %s, loopback", runtime.NumCPU(), model, kernel, runtime.Version())
}

func (r *Report) formatVersions() string {
	var words []string
	for _, p := range allPeers() {
		if v := r.Versions[p.name]; v != "" {
			words = append(words, p.title+" "+v)
		}
	}
	return strings.Join(words, "; ")
}

func (r *Report) printHeader(w io.Writer) {
	fmt.Fprintf(w, "%s\n%s\n", r.Machine, r.formatVersions())
}

// printSummary prints the final list of goals.
func (r *Report) printSummary(w io.Writer) {
	r.Took = time.Since(r.Started).Truncate(time.Second)
	fmt.Fprintf(w, "\nAll goals (%s)\n", r.Took)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "SCENARIO\tSERIES\tMETRIC\tGOAL\tRESULT\t")
	met, all := 0, 0
	for _, o := range r.Outcomes {
		for _, v := range o.Verdicts {
			word := ""
			if all++; v.Met {
				met++
			} else {
				word = "MISSED"
			}
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", o.Scenario, o.Series, v.metricLabel(), v.formatValue(v.Most), v.formatResult(), word)
		}
	}
	t.Flush()
	fmt.Fprintf(w, "%d of %d goals met\n", met, all)
	for _, o := range r.Outcomes {
		if hasFailure(o) {
			fmt.Fprintf(w, "FAILED: %s (%s)\n", o.Scenario, o.Series)
		}
	}
}

// exitCode returns 1 if a measurement failed, 3 if a goal was missed, and 0 otherwise.
func (r *Report) exitCode() int {
	switch {
	case slices.ContainsFunc(r.Outcomes, hasFailure):
		return 1
	case slices.ContainsFunc(r.Outcomes, missedGoal):
		return 3
	}
	return 0
}

// writeJSON writes the report, including every round, to a file.
func (r *Report) writeJSON(name string) error {
	data, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(data, '\n'), 0o644)
}

// mergeEarlier adds the other scenarios' results from an earlier run's JSON file, as if all had
// been measured in one run.
func (r *Report) mergeEarlier(name string) error {
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var old Report
	if err == nil {
		err = json.Unmarshal(data, &old)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for _, o := range old.Outcomes {
		if !slices.ContainsFunc(r.Outcomes, func(n *Outcome) bool { return n.Scenario == o.Scenario && n.Series == o.Series }) {
			r.Outcomes = append(r.Outcomes, o)
		}
	}
	place := make(map[string]int)
	for i, s := range allScenarios() {
		place[s.name] = i
	}
	slices.SortStableFunc(r.Outcomes, func(a, b *Outcome) int {
		return cmp.Or(strings.Compare(a.Series, b.Series), place[a.Scenario]-place[b.Scenario])
	})
	if old.Rounds > 0 {
		r.Rounds, r.Duration = min(r.Rounds, old.Rounds), min(r.Duration, old.Duration)
	}
	for peer, v := range old.Versions {
		r.Versions[peer] = cmp.Or(r.Versions[peer], v)
	}
	return nil
}

// writeDocs writes the chart and the tables to dir.
func (r *Report) writeDocs(dir string) error {
	if err := os.WriteFile(filepath.Join(dir, "performance.svg"), r.renderSVG(), 0o644); err != nil {
		return err
	}
	name := filepath.Join(dir, "performance.md")
	page, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	if page, err = replaceFigures(page, r.markdown()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return os.WriteFile(name, page, 0o644)
}

const (
	beginFigures = "<!-- bench -->\n"
	endFigures   = "<!-- /bench -->"
)

// replaceFigures returns the page with the text between the beginFigures and endFigures markers
// replaced by the given figures.
func replaceFigures(page, figures []byte) ([]byte, error) {
	before, rest, ok := bytes.Cut(page, []byte(beginFigures))
	_, after, ended := bytes.Cut(rest, []byte(endFigures))
	if !ok || !ended {
		return nil, errors.New("missing the markers " + strings.TrimSpace(beginFigures) + " and " + endFigures)
	}
	return slices.Concat(before, []byte(beginFigures), figures, []byte(endFigures), after), nil
}

// markdown formats the results as Markdown tables.
func (r *Report) markdown() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s, %s. %s.\n", r.Started.Format("2006-01-02"), r.Machine, r.formatVersions())
	if r.Short {
		b.WriteString("\n**These results are from a short run and are approximate.**\n")
	}
	most := 0.0
	for _, o := range r.Outcomes {
		most = max(most, o.Others)
	}
	if most > maxOtherCPU {
		fmt.Fprintf(&b, "\n**Other processes used up to %.0f%% of the CPUs, so these results are approximate.**\n", most*100)
	}
	b.WriteString("\n![CPU time and latency compared with other proxies](performance.svg)\n")
	fmt.Fprintf(&b, "\nEach value is the median of at least %s of %s. Runs: %s.\n", formatRounds(r.Rounds), r.Duration, strings.Join(r.seriesNames(), " and "))
	r.writeTable(&b, "CPU time per request in µs (in parentheses: the ratio to HAProxy), and quorate's throughput and resident memory:",
		func(o *Outcome) bool { return !hasMemory(o) },
		append(r.proxyColumns(formatCPU),
			column{"quorate requests/s", "quorate", formatThroughput},
			column{"quorate MiB", "quorate", formatScaled(rss, 1.0/(1<<20))}))
	r.writeTable(&b, "Latency in µs (p50 / p99 / p99.9):", hasLatency, r.proxyColumns(formatLatency))
	r.writeTable(&b, "Memory per idle connection in bytes:", hasMemory, r.proxyColumns(formatScaled(idle, 1)))
	return b.Bytes()
}

// cellFormat formats one proxy's result in a scenario.
type cellFormat func(*Outcome, *Cell) string

func formatCPU(o *Outcome, c *Cell) string {
	v, ok := c.medianOf(cpu)
	if !ok {
		return formatFailure(c)
	}
	text := fmt.Sprintf("%.1f", v*100) // convert seconds per 10,000 requests to µs per request
	if x, ok := o.medianRatio(c.Peer, "haproxy", cpu); ok && c.Peer != "haproxy" {
		text += fmt.Sprintf(" (%.2f)", x)
	}
	return text
}

// formatThroughput formats a proxy's request rate. It returns a dash for scenarios that send
// requests at a fixed rate.
func formatThroughput(o *Outcome, c *Cell) string {
	if hasLatency(o) {
		return "–"
	}
	return formatScaled(rate, 1)(o, c)
}

func formatLatency(_ *Outcome, c *Cell) string {
	x, ok := c.medianOf(p50)
	y, _ := c.medianOf(p99)
	z, _ := c.medianOf(p999)
	if !ok {
		return formatFailure(c)
	}
	return fmt.Sprintf("%.0f / %.0f / %.0f", x, y, z)
}

func formatScaled(f figure, scale float64) cellFormat {
	return func(_ *Outcome, c *Cell) string {
		v, ok := c.medianOf(f)
		if !ok {
			return formatFailure(c)
		}
		return fmt.Sprintf("%.0f", v*scale)
	}
}

func formatFailure(c *Cell) string {
	if c != nil && c.Err != "" {
		return "**failed**"
	}
	return ""
}

func hasMemory(o *Outcome) bool { return strings.HasPrefix(o.Scenario, "memory") }

func hasLatency(o *Outcome) bool {
	for _, c := range o.Cells {
		if v, ok := c.medianOf(p99); ok && v > 0 {
			return true
		}
	}
	return false
}

// seriesNames returns the names of the series that were run, in order.
func (r *Report) seriesNames() (names []string) {
	for _, o := range r.Outcomes {
		if !slices.Contains(names, o.Series) {
			names = append(names, o.Series)
		}
	}
	return names
}

// column is a table column that shows one proxy's results.
type column struct {
	title, peer string
	format      cellFormat
}

// proxyColumns returns a column for each proxy that was measured.
func (r *Report) proxyColumns(format cellFormat) (columns []column) {
	for _, p := range allPeers() {
		if slices.ContainsFunc(r.Outcomes, func(o *Outcome) bool { return o.cellOf(p.name) != nil }) {
			columns = append(columns, column{p.title, p.name, format})
		}
	}
	return columns
}

// writeTable writes a table with a row for each outcome that the wanted function accepts, or
// nothing if there is no such outcome. Rows of the same scenario are adjacent.
func (r *Report) writeTable(b *bytes.Buffer, caption string, wanted func(*Outcome) bool, columns []column) {
	var titles []string
	for _, o := range r.Outcomes {
		if wanted(o) && !slices.Contains(titles, o.Title) {
			titles = append(titles, o.Title)
		}
	}
	if len(titles) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n\n| Scenario |", caption)
	for _, col := range columns {
		fmt.Fprintf(b, " %s |", col.title)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(columns)) + "\n")
	for _, title := range titles {
		for _, o := range r.Outcomes {
			if o.Title != title || !wanted(o) {
				continue
			}
			label := title
			if len(r.seriesNames()) > 1 {
				label += " (" + o.Series + ")"
			}
			fmt.Fprintf(b, "| %s |", label)
			for _, col := range columns {
				if c := o.cellOf(col.peer); c != nil {
					fmt.Fprintf(b, " %s", col.format(o, c))
				}
				b.WriteString(" |")
			}
			b.WriteString("\n")
		}
	}
}
