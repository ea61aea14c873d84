package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/spf13/cobra"
)

func eventsCommand(g *globals) *cobra.Command {
	var since string
	var follow bool
	var wanted filter
	c := &cobra.Command{
		Use:     "events",
		Short:   "Show recent changes and who made them",
		GroupID: groupLook,
		Long: `Queries a replica for changes to the cluster state. The text output also
includes what that replica has observed since it started: workers and replicas
becoming unreachable (LOST) or reachable (BACK), new leaders (LEADER) and
leadership transfers (TRANSFER). With an index, --since starts after that index.`,
		Example: `  quorate events
  quorate events -f --worker app-3
  quorate events --context /shop
  quorate events --since 2h -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := g.parseMoment(since)
			if err != nil {
				return usageError{fmt.Errorf("--since: %w", err)}
			}
			client, err := g.client()
			if err != nil {
				return err
			}
			path := "/api/v1/events?since=" + url.QueryEscape(m.String())
			if g.output != "json" {
				path += "&seen=true"
			}
			if !follow {
				path += "&follow=false"
			}
			return g.paged(follow, func(w io.Writer) error {
				p := newEventPrinter(g, w)
				err := client.events(cmd.Context(), path, func(e *admin.Event) error {
					if e == nil { // nothing more for now
						return p.flush()
					}
					return p.add(e, &wanted)
				})
				if err == nil && p.day == "" && g.output != "json" {
					fmt.Fprintln(w, "No events in this period.")
				}
				return err
			})
		},
	}
	c.Flags().StringVar(&since, "since", "1h", "start `TIME`: "+history.MomentHelp)
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	wanted.flags(c)
	g.pagerFlag(c)
	g.clientFlags(c)
	return c
}

// filter says which events to show. An empty field allows all.
type filter struct {
	workers, contexts, ops []string
}

func (f *filter) flags(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.workers, "worker", nil, "filter by these `WORKERS`")
	c.Flags().StringSliceVar(&f.contexts, "context", nil, "filter by these context `PATHS`")
	c.Flags().StringSliceVar(&f.ops, "op", nil, "filter by these `OPERATIONS` (the OP column)")
}

// admits says whether to show an event. It always admits a gap, because a wanted event may be
// missing there.
func (f *filter) admits(e *admin.Event) bool {
	one := func(list []string, of string) bool { return len(list) == 0 || slices.Contains(list, of) }
	op := len(f.ops) == 0 || slices.ContainsFunc(f.ops, func(op string) bool { return strings.EqualFold(op, e.Op) })
	return e.Op == history.Gap || one(f.workers, e.Route) && one(f.contexts, e.Context) && op
}

// eventPrinter prints events as a table, with the day above its events, or as JSON with one
// object in each line.
type eventPrinter struct {
	w     io.Writer
	held  bytes.Buffer  // not written yet
	json  *json.Encoder // nil: text
	zone  *time.Location
	day   string
	table textfmt.Table
}

func newEventPrinter(g *globals, w io.Writer) *eventPrinter {
	p := &eventPrinter{w: w, zone: g.zone()}
	if g.output == "json" {
		p.json = json.NewEncoder(&p.held)
		p.json.SetEscapeHTML(false)
	}
	p.table = textfmt.Table{
		Head:  []string{"INDEX", "TIME", "VIA", "FROM", "OP", "WORKER", "CONTEXT", "DETAIL"},
		Right: map[string]bool{"INDEX": true},
		Width: textfmt.Columns(g.stdout),
	}
	return p
}

// add prints the next event if the filter admits it.
func (p *eventPrinter) add(e *admin.Event, wanted *filter) error {
	if !wanted.admits(e) {
		return nil
	}
	if p.json != nil {
		if err := p.json.Encode(e); err != nil || p.held.Len() < 64<<10 {
			return err
		}
		return p.flush()
	}
	at := e.Time.In(p.zone)
	if day := at.Format("2006-01-02 MST"); day != p.day {
		if err := p.flush(); err != nil {
			return err
		}
		p.day = day
		fmt.Fprintln(&p.held, day)
	}
	p.table.Add(strconv.FormatUint(e.Index, 10), at.Format("15:04:05"), textfmt.Dash(e.Replica), textfmt.Dash(e.Source), e.Op,
		textfmt.Dash(e.Route), textfmt.Dash(e.Context), detailOf(e))
	if p.table.Len() >= 1000 { // wide cells widen the columns only from here on
		return p.flush()
	}
	return nil
}

// detailOf is the detail of an event for people. They know a replica by its name.
func detailOf(e *admin.Event) string {
	detail := e.Detail
	if e.Op == "BAR" { // the detail is the id of the replica
		detail = textfmt.ShortID(detail)
	}
	switch {
	case e.Op == "BAR" && e.Peer == "":
		return "replica " + detail + " removed"
	case e.Op == "BAR":
		return fmt.Sprintf("replica %s (%s) removed", e.Peer, detail)
	case e.Peer != "":
		return strings.Join(textfmt.NonEmpty("replica "+e.Peer, detail), ": ")
	case e.Alias != "" && (e.Op == "DRAIN" || e.Op == "HOLD" || e.Op == "RELEASE"):
		return strings.Join(textfmt.NonEmpty("only "+e.Alias, detail), ": ")
	}
	return detail
}

func (p *eventPrinter) flush() error {
	if p.table.Len() > 0 {
		p.table.Print(&p.held)
	}
	_, err := p.held.WriteTo(p.w)
	return err
}

// events reads the stream of GET /api/v1/events. take gets nil when nothing more has arrived for now. If the
// replica ends the stream before its time, the error says why.
func (c *apiClient) events(ctx context.Context, path string, take func(*admin.Event) error) error {
	limit := c.http.Timeout
	c.http.Timeout = 0 // it counts until the end of the answer, and a stream may have none
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	late := time.AfterFunc(limit, cancel)
	resp, err := c.open(ctx, "GET", path, nil)
	if !late.Stop() {
		return c.silent(limit)
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(resp.Body)
		return c.refused(path, resp.StatusCode, body)
	}
	lines := bufio.NewReader(resp.Body)
	ended := "" // why the stream ends, in the replica's words
	for {
		line, err := lines.ReadBytes('\n')
		switch {
		case err == io.EOF && ended != "" && ended != admin.StreamStops:
			return fmt.Errorf("%s: %s", c.addr, ended)
		case err == io.EOF:
			return nil
		case err != nil:
			return c.explain(err)
		}
		if why, ok := bytes.CutPrefix(line, []byte(": ")); ok { // without a text it is a sign of life
			ended = string(bytes.TrimSpace(why))
		}
		if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
			e := new(admin.Event)
			if err := json.Unmarshal(data, e); err != nil {
				return fmt.Errorf("%s%s: %w", c.addr, path, err)
			}
			if err := take(e); err != nil {
				return err
			}
		}
		if len(bytes.TrimSpace(line)) > 0 && !bytes.Contains(line, []byte(":")) { // no line of an event stream
			return c.stranger()
		}
		if lines.Buffered() == 0 {
			if err := take(nil); err != nil {
				return err
			}
		}
	}
}
