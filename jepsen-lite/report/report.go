// Package report writes what a run was and what its checks found: report.json for programs, and
// report.html for people.
package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Report is report.json.
type Report struct {
	Verdict check.Result `json:"verdict"`
	history.About
	Ended   time.Time       `json:"ended"`
	Counts  Counts          `json:"counts"`
	Checks  []check.Verdict `json:"checks"`
	Windows []Window        `json:"windows"` // one for each violation that has a moment
	Line    Line            `json:"time_line"`
}

// Counts is how much happened.
type Counts struct {
	Messages int `json:"messages"` // of workers, acknowledged
	Requests int `json:"requests"` // answered
	Failed   int `json:"failed"`   // messages and requests, without those that nobody could have answered
	Faults   int `json:"faults"`   // that had an effect
	Kinds    int `json:"kinds_of_faults"`
}

func (c Counts) String() string {
	return plural(c.Messages, "acknowledged message") + ", " + plural(c.Requests, "successful request") + ", " + plural(c.Faults, "fault") + " of " + plural(c.Kinds, "type")
}

// Of makes the report of a run.
func Of(r *check.Run, verdicts []check.Verdict) *Report {
	p := &Report{Verdict: check.Worst(verdicts), About: r.About, Checks: verdicts, Line: lineOf(r)}
	p.Counts = p.Line.counts()
	p.Ended = p.Line.Began.Add(p.Line.Lasted)
	for _, v := range verdicts {
		if v.Result != check.Violated {
			continue
		}
		if w := shortest(r, v); w != nil {
			p.Windows = append(p.Windows, *w)
		}
	}
	return p
}

// Write writes both files into dir, the folder of the run, and returns the name of the page.
func (p *Report) Write(dir string) (page string, err error) {
	if _, err := os.Stat(filepath.Join(dir, "quorate")); err != nil { // virtual time needs no program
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
