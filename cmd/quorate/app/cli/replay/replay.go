// Package replay has `quorate replay`, which reads the history from a replica's files.
package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historyfile"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

// replay holds the flags that locate the archive for the replay subcommands.
type replay struct {
	*cmdutil.Globals
	dirs []string

	opened *historyfile.History // set by openArchive, and closed when the command ends
}

// Command returns `quorate replay`.
func Command(g *cmdutil.Globals) *cobra.Command {
	r := &replay{Globals: g}
	c := &cobra.Command{
		Use:     "replay",
		Short:   "Inspect the history of a cluster offline",
		GroupID: cmdutil.GroupHistory,
		Long: `Reads the log entries and observations in a data directory, even while the
replica is running, an exported file or a support bundle. Repeat --dir to
combine several. The replay commands never modify them or connect to a replica.`,
		Example: `  quorate replay info
  quorate replay report --from 14:00 --to 14:30 --dir bundle.tar.gz
  quorate replay verify --dir /var/lib/quorate
  quorate replay info --dir lb1.tar --dir lb2.tar`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.PersistentFlags().StringArrayVar(&r.dirs, "dir", nil, "`PATH` of a data directory, archive, exported file or support bundle; repeatable (default: ./quorate-data, otherwise /var/lib/quorate)")
	c.PersistentFlags().StringVar(&g.ConfigFile, "config", os.Getenv("QUORATE_CONFIG"), "read replica.data_dir from this configuration `FILE` (QUORATE_CONFIG)")
	c.AddCommand(replayInfoCommand(r), replayReportCommand(r), replayLogCommand(r), replayStateCommand(r), replayDiffCommand(r), replayWhyCommand(r), replayBisectCommand(r), replayStepCommand(r),
		replayVerifyCommand(r), replayExportCommand(r), replayImportCommand(r))
	for _, sub := range c.Commands() {
		run := sub.RunE
		sub.RunE = func(cmd *cobra.Command, args []string) error {
			defer r.close()
			return run(cmd, args)
		}
	}
	return c
}

// close closes the history, and warns of the damaged observations that the command has come across.
func (r *replay) close() {
	if r.opened == nil {
		return
	}
	for _, warning := range r.opened.Observations.Warnings() {
		fmt.Fprintf(r.Stderr, "quorate: warning: %s\n", warning)
	}
	r.opened.Close()
	r.opened = nil
}

// openArchive opens the archives that --dir specifies. Without that flag, it opens the default
// directory and prints its path.
func (r *replay) openArchive() (*archive.Reader, error) {
	dirs := r.dirs
	if len(dirs) == 0 {
		dir, err := r.defaultDir()
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(r.Stderr, "Reading %s\n", dir)
		dirs = []string{dir}
	}
	h, err := historyfile.Open(dirs...)
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(r.dirs) == 0, errors.Is(err, archive.ErrNone):
		return nil, textfmt.WithHint(err, "Specify a replica's data directory (replica.data_dir) with --dir PATH, or its configuration with --config FILE.\n"+
			"  A packaged installation stores its data in "+packagedDir+".\n"+
			"  To query a running replica instead: quorate workers --at TIME")
	case errors.Is(err, fs.ErrPermission):
		return nil, textfmt.WithHint(err, "Run this command as the service user or as root")
	case err != nil:
		return nil, err
	}
	r.opened = h
	return h.Entries, nil
}

// warnClockSkew prints a warning if the timestamps in the history are unreliable at any of the
// given points in time.
func (r *replay) warnClockSkew(a *archive.Reader, moments ...history.Moment) {
	var printed []string
	for _, m := range moments {
		doubts, _ := m.Doubts(a) // corruption is reported later, when the entries are read
		for _, d := range doubts {
			if !slices.Contains(printed, d) {
				printed = append(printed, d)
				fmt.Fprintf(r.Stderr, "quorate: warning: %s\n", d)
			}
		}
	}
}

// defaultDir returns the configured data directory. If there is no configuration file and the
// default directory does not exist, it falls back to the data directory of the Linux packages.
func (r *replay) defaultDir() (string, error) {
	c, err := r.LoadConfig()
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(c.Replica.DataDir); r.ConfigFile == "" && errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(packagedDir); err == nil {
			return packagedDir, nil
		}
	}
	return c.Replica.DataDir, nil
}

var packagedDir = fsutil.DefaultDataDir()

func replayInfoCommand(r *replay) *cobra.Command {
	c := &cobra.Command{
		Use:   "info",
		Short: "Show the period that the history covers and any gaps",
		Example: `  quorate replay info
  quorate replay info --dir lb1/ --dir lb2/ -o json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if _, err := r.openArchive(); err != nil {
				return err
			}
			return r.printInfo(r.opened)
		},
	}
	r.AddOutputFlag(c)
	return c
}

func (r *replay) printInfo(h *historyfile.History) error {
	list := h.Entries.Info()
	h.Observations.Check()
	spans, last := []observation.Span{}, h.Observations.Last()
	for _, s := range h.Observations.Spans(time.Time{}, last) {
		s.To = slices.MinFunc([]time.Time{s.To, last}, time.Time.Compare) // a running replica's span extends a little into the future
		spans = append(spans, s)
	}
	ranges, err := h.Entries.Misdated()
	if err != nil {
		return err
	}
	if r.Format == "json" {
		out := make([]replicaInfo, 0, len(list))
		for _, i := range list {
			out = append(out, infoJSON(i))
		}
		misdated := make([]misdatedInfo, 0, len(ranges))
		for _, m := range ranges {
			misdated = append(misdated, misdatedInfo{m.From, m.To, int64(m.By.Seconds())})
		}
		return json.NewEncoder(r.Stdout).Encode(map[string]any{"replicas": out, "misdated": misdated, "observed": spans})
	}
	for _, i := range list {
		gaps := "no gaps"
		if len(i.Gaps) > 0 {
			gaps = textfmt.Plural(len(i.Gaps), "gap", "gaps") + " (" + gapList(i.Gaps) + ")"
		}
		fmt.Fprintf(r.Stdout, "%s: %d to %d, %s to %s, %s, %s\n", i.Replica, i.First, i.Last,
			i.From.In(r.TimeZone()).Format(time.RFC3339), i.To.In(r.TimeZone()).Format(time.RFC3339), gaps, textfmt.Size(i.Bytes))
	}
	for _, m := range ranges {
		fmt.Fprintln(r.Stdout, m)
	}
	r.printSpans(spans)
	return nil
}

// printSpans prints when each replica was observing. The spans are sorted by replica.
func (r *replay) printSpans(spans []observation.Span) {
	if len(spans) == 0 {
		fmt.Fprintln(r.Stdout, "no observations: it is unknown which workers were reachable")
	}
	format := func(t time.Time) string { return t.In(r.TimeZone()).Format(time.RFC3339) }
	for len(spans) > 0 {
		n := 1
		var gaps []string
		for ; n < len(spans) && spans[n].Replica == spans[0].Replica; n++ {
			gaps = append(gaps, format(spans[n-1].To)+" for "+textfmt.Duration(spans[n].From.Sub(spans[n-1].To).Round(time.Second)))
		}
		text := "no gaps"
		if gaps != nil {
			text = textfmt.Plural(len(gaps), "gap", "gaps") + " (" + textfmt.Some(gaps, 3) + ")"
		}
		fmt.Fprintf(r.Stdout, "observed by %s: %s to %s, %s\n", spans[0].Replica, format(spans[0].From), format(spans[n-1].To), text)
		spans = spans[n:]
	}
}

// gapList formats ranges of missing entries, as in "401 to 600, 812 to 900".
func gapList(gaps []archive.Gap) string {
	var list []string
	for _, g := range gaps {
		list = append(list, fmt.Sprintf("%d to %d", g.From, g.To))
	}
	return strings.Join(list, ", ")
}

// replicaInfo is the JSON form of archive.Info.
type replicaInfo struct {
	Replica  string    `json:"replica"`
	First    uint64    `json:"first"`
	Last     uint64    `json:"last"`
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Gaps     []gapInfo `json:"gaps"`
	Entries  int       `json:"entries"`
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
}

// misdatedInfo is the JSON form of archive.Misdated.
type misdatedInfo struct {
	From  uint64 `json:"from"`
	To    uint64 `json:"to"`
	Ahead int64  `json:"ahead_seconds"`
}

type gapInfo struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

func infoJSON(i archive.Info) replicaInfo {
	return replicaInfo{i.Replica, i.First, i.Last, i.From, i.To, gapsJSON(i.Gaps), i.Entries, i.Segments, i.Bytes}
}

func gapsJSON(gaps []archive.Gap) []gapInfo {
	out := make([]gapInfo, 0, len(gaps))
	for _, g := range gaps {
		out = append(out, gapInfo(g))
	}
	return out
}
