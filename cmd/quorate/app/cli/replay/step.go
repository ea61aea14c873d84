package replay

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	tea "charm.land/bubbletea/v2"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

func replayStepCommand(r *replay) *cobra.Command {
	var at string
	c := &cobra.Command{
		Use:   "step",
		Short: "Step through the history interactively",
		Long: `Shows the workers after each change or observation, marked + (added),
- (removed) or ~ (changed). Use the left and right arrow keys to step, g to jump
to an index or time, / to filter by worker name, and q to quit.`,
		Example: `  quorate replay step
  quorate replay step --at 14:05`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !textfmt.IsTerminal(r.Stdout) {
				return exit.Usagef("step requires a terminal; use `quorate replay log` or `quorate replay state` instead")
			}
			a, m, err := r.openArchiveAt("at", at)
			if err != nil {
				return err
			}
			s := newStepper(a, r.ColourMode())
			s.zone, s.observations = r.TimeZone(), r.opened.Observations
			if s.jumpTo(m); s.problem != "" {
				return errors.New(s.problem)
			}
			_, err = tea.NewProgram(s, tea.WithContext(cmd.Context())).Run()
			if errors.Is(err, tea.ErrInterrupted) {
				return nil
			}
			return err
		},
	}
	c.Flags().StringVar(&at, "at", "", "start `TIME` or index (default: the latest entry)")
	return c
}

// stepper is the Bubble Tea model of `replay step`. It shows one log entry, or the observations of one instant, at a time.
type stepper struct {
	a            *archive.Reader
	observations *observation.Reader
	colour       textfmt.Colour
	height       int
	zone         *time.Location

	entry       archive.Record // the last one that has been applied
	before, now *history.Past
	isObserved  bool     // the current step consists of observations after that entry
	events      []string // descriptions of the changes in the current step

	workerFilter string // show only workers whose name contains this text
	top          int    // index of the first visible row
	prompt       string // the open prompt: "jump to", "worker" or ""
	typed        string
	problem      string // error message that explains why the last key press had no effect
}

func newStepper(a *archive.Reader, c textfmt.Colour) *stepper {
	return &stepper{a: a, colour: c, height: 24, zone: time.UTC}
}

func (s *stepper) Init() tea.Cmd { return nil }

func (s *stepper) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		s.height = msg.Height
	case tea.KeyPressMsg:
		s.problem = ""
		if msg.String() == "ctrl+c" {
			return s, tea.Quit
		}
		if s.prompt != "" {
			s.handlePromptKey(msg)
			return s, nil
		}
		return s, s.handleKey(msg.String())
	}
	return s, nil
}

func (s *stepper) handleKey(k string) tea.Cmd {
	switch k {
	case "q", "esc":
		return tea.Quit
	case "right", "l", "n", "space":
		s.stepForward()
	case "left", "h", "p":
		s.stepBack()
	case "home":
		s.jumpTo(history.Moment{Index: history.FirstIndex(s.a)})
	case "end":
		s.jumpTo(history.Moment{Index: history.LastIndex(s.a)})
	case "g":
		s.prompt = "jump to"
	case "/":
		s.prompt = "worker"
	case "up", "k":
		s.top--
	case "down", "j":
		s.top++
	case "pgup":
		s.top -= s.visibleRows()
	case "pgdown":
		s.top += s.visibleRows()
	}
	return nil
}

// handlePromptKey handles a key press while a prompt is open.
func (s *stepper) handlePromptKey(k tea.KeyPressMsg) {
	switch k.String() {
	case "esc":
		s.prompt, s.typed = "", ""
	case "backspace":
		_, last := utf8.DecodeLastRuneInString(s.typed)
		s.typed = s.typed[:len(s.typed)-last]
	case "enter":
		asked, text := s.prompt, strings.TrimSpace(s.typed)
		s.prompt, s.typed = "", ""
		if asked == "worker" {
			s.workerFilter, s.top = text, 0
			return
		}
		m, err := history.ParseMoment(text, time.Now())
		if err != nil {
			s.problem = err.Error()
			return
		}
		s.jumpTo(m)
	default:
		s.typed += k.Text
	}
}

// jumpTo shows the last entry or observation at or before m.
func (s *stepper) jumpTo(m history.Moment) {
	index, err := m.LastIn(s.a)
	if err == nil {
		err = s.showEntry(index)
	}
	if err != nil {
		s.problem = err.Error()
	} else if e := s.lastObservation(s.now.Instant, m.Instant(s.now.State)); e != nil && e.Time.After(s.now.Instant) {
		s.showObservations(e)
	}
}

// showEntry loads the entry at index, with the states before and after it.
func (s *stepper) showEntry(index uint64) error {
	now, entry, err := s.a.StateAt(index)
	if err != nil {
		return err
	}
	before := now // if the archive has no earlier state, no changes are marked
	if len(entry.Entry.Commands) > 0 {
		if b, _, err := s.a.StateAt(entry.Previous); err == nil {
			before = b
		}
	}
	instant := time.UnixMilli(now.Time())
	picture := s.observations.At(instant)
	s.entry, s.isObserved = entry, false
	s.before = history.NewPast(before, entry.Previous, instant, picture)
	s.now = history.NewPast(now, entry.Index, instant, picture)
	s.describe(history.Events(&entry, 0))
	return nil
}

// showObservations shows all observations of the same instant as e, with the current entry's state.
func (s *stepper) showObservations(e *api.Event) {
	state, earlier := s.now.State, e.Time.Add(-time.Millisecond)
	s.isObserved = true
	s.before = history.NewPast(state, s.entry.Index, earlier, s.observations.At(earlier))
	s.now = history.NewPast(state, s.entry.Index, e.Time, s.observations.After(e))
	s.describe(slices.DeleteFunc(slices.Collect(s.observations.Events(e.Time, e.Time)), func(e api.Event) bool { return !s.isShown(&e) }))
}

func (s *stepper) describe(events []api.Event) {
	s.events = nil
	for _, e := range events {
		text := strings.Join(textfmt.NonEmpty(e.Op, e.Route, e.Context, e.Detail), " ")
		if e.Position < 0 {
			text = strings.Join(textfmt.NonEmpty(e.Op, e.Route, e.Context, view.DetailOf(&e), "(seen by "+e.Replica+")"), " ")
		}
		s.events = append(s.events, text)
	}
	s.scrollToChange()
}

// stepForward shows the next entry or observation that matches the filter.
func (s *stepper) stepForward() {
	index, from := s.entry.Index, s.now.Instant
	if s.isObserved {
		from = from.Add(time.Millisecond)
	}
	for item, err := range history.Merge(s.a.Records(index+1, 0), s.observations.Events(from, time.Time{})) {
		index = cmp.Or(item.Record.Index, index)
		e := item.Observation
		if err == nil {
			isHiddenEntry := e == nil && !s.matchesFilter(&item.Record)
			isHiddenObservation := e != nil && !s.isShown(e)
			if isHiddenEntry || isHiddenObservation {
				continue
			}
		}
		s.show(index, e, err)
		return
	}
	s.problem = "no later changes"
}

// show shows the entry at index, or an observation after it, unless there is an error.
func (s *stepper) show(index uint64, observed *api.Event, err error) {
	if err == nil {
		err = s.showEntry(index)
	}
	if err != nil {
		s.problem = err.Error()
	} else if observed != nil {
		s.showObservations(observed)
	}
}

// stepBack shows the previous entry or observation that matches the filter.
func (s *stepper) stepBack() {
	end := s.entry.Index
	if s.isObserved {
		end++
	}
	previous := s.lastMatchBefore(end)
	since := history.Moment{Index: max(previous, history.FirstIndex(s.a))}.StartIn(s.a)
	switch e := s.lastObservation(since, s.now.Instant.Add(-time.Millisecond)); {
	case e != nil:
		index, err := history.Moment{Time: e.Time}.LastIn(s.a)
		s.show(min(index, end-1), e, err)
	case previous != 0:
		s.show(previous, nil, nil)
	default:
		s.problem = "no earlier changes"
	}
}

// lastMatchBefore returns the last entry before an index that matches the filter, or 0. The archive can only
// be read forwards, so it scans exponentially growing ranges.
func (s *stepper) lastMatchBefore(end uint64) (found uint64) {
	first := history.FirstIndex(s.a)
	for span, from := uint64(64), end; found == 0 && from > first; span *= 8 {
		from = end - min(span, end-first)
		for r, err := range s.a.Records(from, end-1) {
			if err == nil && s.matchesFilter(&r) {
				found = r.Index
			}
		}
	}
	return found
}

// lastObservation returns the last one of a period that matches the filter, or nil.
func (s *stepper) lastObservation(from, to time.Time) (last *api.Event) {
	for e := range s.observations.Events(from, to) {
		if s.isShown(&e) {
			last = &e
		}
	}
	return last
}

func (s *stepper) isShown(e *api.Event) bool {
	return observation.IsListed(e) && strings.Contains(e.Route, s.workerFilter)
}

func (s *stepper) matchesFilter(r *archive.Record) bool {
	return slices.ContainsFunc(history.Events(r, 0), func(e api.Event) bool { return s.isShown(&e) })
}

// stepperRow is one line in the table of workers and contexts.
type stepperRow struct {
	sign string // "+", "-", "~", or "" if unchanged
	text string
}

// buildRows lists the workers with their contexts, including those that the current entry removed.
func (s *stepper) buildRows() []stepperRow {
	signed := map[[2]string]string{}
	for _, c := range history.Changes(s.before.State, s.now.State) {
		at := [2]string{c.Route, c.Context}
		signed[at] = cmp.Or(signed[at], changeSigns[c.Change])
	}
	list := s.now.Workers().Workers
	for _, was := range s.before.Workers().Workers {
		i := slices.IndexFunc(list, func(w api.Worker) bool { return w.Route == was.Route })
		if i < 0 {
			was.Status, was.Contexts = "removed", nil
			list = append(list, was)
			continue
		}
		if s.isObserved && was.ShownStatus() != list[i].ShownStatus() {
			signed[[2]string{was.Route, ""}] = changeSigns["changed"]
		}
		for _, k := range was.Contexts {
			if signed[[2]string{was.Route, k.Path}] == "-" {
				k.Effective = "removed"
				list[i].Contexts = append(list[i].Contexts, k)
			}
		}
	}
	slices.SortFunc(list, func(a, b api.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	var out []stepperRow
	for _, w := range list {
		if !strings.Contains(w.Route, s.workerFilter) {
			continue
		}
		out = append(out, stepperRow{signed[[2]string{w.Route, ""}], fmt.Sprintf("%-12s load %3d  %-11s %s", w.Route, w.Load, w.ShownStatus(), w.Address())})
		for _, k := range w.Contexts {
			out = append(out, stepperRow{signed[[2]string{w.Route, k.Path}], fmt.Sprintf("    %-20s %-9s %s", k.Path, strings.ToLower(k.Effective), k.Hosts())})
		}
	}
	return out
}

// frameLines is the number of screen lines reserved for the header and footer.
const frameLines = 7

func (s *stepper) visibleRows() int { return max(1, s.height-frameLines) }

// scrollToChange scrolls so that the first changed row is visible.
func (s *stepper) scrollToChange() {
	first := slices.IndexFunc(s.buildRows(), func(r stepperRow) bool { return r.sign != "" })
	if first >= 0 && (first < s.top || first >= s.top+s.visibleRows()) {
		s.top = first
	}
}

func (s *stepper) View() tea.View {
	var b strings.Builder
	fmt.Fprintf(&b, "at %s  (%d to %d)\n", view.FormatPosition(s.entry.Index, s.now.Instant.UTC().Format(time.RFC3339), s.zone), history.FirstIndex(s.a), history.LastIndex(s.a))
	what := "nothing changed"
	if len(s.events) > 0 {
		what = s.events[0]
	}
	if more := len(s.events) - 1; more > 0 {
		what += fmt.Sprintf(" (and %d more)", more)
	}
	fmt.Fprintf(&b, "%s\n\n", what)
	rows := s.buildRows()
	s.top = max(0, min(s.top, len(rows)-s.visibleRows()))
	for _, r := range rows[s.top:min(len(rows), s.top+s.visibleRows())] {
		line := fmt.Sprintf("%1s %s", r.sign, r.text)
		if r.sign != "" {
			line = s.colour.Yellow(line)
		}
		fmt.Fprintln(&b, line)
	}
	fmt.Fprintln(&b)
	switch {
	case s.prompt != "":
		fmt.Fprintf(&b, "%s: %s_", s.prompt, s.typed)
	case s.problem != "":
		b.WriteString(s.problem)
	case s.workerFilter != "":
		fmt.Fprintf(&b, "filter: %q (press / and Enter to clear)", s.workerFilter)
	}
	b.WriteString("\nleft/right: previous/next change   g: jump   /: filter   q: quit")
	v := tea.NewView(textfmt.Lines(b.String()))
	v.AltScreen = true
	return v
}
