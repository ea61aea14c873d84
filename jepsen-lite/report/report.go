// Package report writes the parameters and verdicts of a run as report.json and report.html.
package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Report is the content of report.json.
type Report struct {
	Verdict check.Result `json:"verdict"`
	history.About
	Ended   time.Time       `json:"ended"`
	Counts  Counts          `json:"counts"`
	Checks  []check.Verdict `json:"checks"`
	Windows []Window        `json:"windows"` // one for each violated check whose findings can be located
	Line    Line            `json:"time_line"`
}

// Counts holds the operation totals of a run.
type Counts struct {
	Messages int `json:"messages"` // acknowledged MCMP messages
	Requests int `json:"requests"` // successful requests
	Failed   int `json:"failed"`   // failed messages and requests that no fault excuses
	Faults   int `json:"faults"`   // faults that took effect
	Kinds    int `json:"kinds_of_faults"`
}

func (c Counts) String() string {
	return plural(c.Messages, "acknowledged message") + ", " + plural(c.Requests, "successful request") + ", " + plural(c.Faults, "fault") + " of " + plural(c.Kinds, "type")
}

// Of builds the report for a run.
func Of(r *check.Run, verdicts []check.Verdict) *Report {
	p := &Report{Verdict: check.Worst(verdicts), About: r.About, Checks: verdicts, Line: newTimeline(r)}
	p.Counts = p.Line.counts()
	p.Ended = p.Line.Began.Add(p.Line.Lasted)
	for _, v := range verdicts {
		if v.Result != check.Violated {
			continue
		}
		if w := shortestWindow(r, v); w != nil {
			p.Windows = append(p.Windows, *w)
		}
	}
	return p
}

// Write writes both report files to the results directory dir and returns the path of the HTML
// page.
func (p *Report) Write(dir string) (page string, err error) {
	if _, err := os.Stat(childproc.BinaryPath(dir, "quorate")); err != nil { // a simulation saves no quorate binary, so the commands must use the one in PATH
		for _, w := range p.Windows {
			for i := range w.Commands {
				w.Commands[i].Line = strings.TrimPrefix(w.Commands[i].Line, "./")
			}
		}
	}
	text, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return "", err
	}
	var html bytes.Buffer
	if err := p.HTML(&html); err != nil {
		return "", err
	}
	page = filepath.Join(dir, "report.html")
	return page, errors.Join(
		os.WriteFile(filepath.Join(dir, "report.json"), append(text, '\n'), 0o644),
		os.WriteFile(page, html.Bytes(), 0o644))
}
