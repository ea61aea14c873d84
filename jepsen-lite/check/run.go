// Package check contains the checkers, which verify quorate's guarantees against a recorded run.
// They are pure functions of the history and the replicas' archives.
package check

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// Run is a recorded run, loaded into memory.
type Run struct {
	About      history.About
	Operations []history.Operation
	Log        []Entry // the union of all archives
	Changes    []Change
	Copies     []Copy
	Common     int                  // number of entries that are in more than one archive
	Differ     []archive.Difference // the common entries after which the replicas' states differ
	Logs       int                  // number of process logs
	Panics     []Panic              // the panics in those logs
	Replay     *Replay              // nil in a simulation, and with a version that records no observations
	Full       bool                 // the results disk was full, so the archives were not loaded
}

// Copy is the content of one replica's archive.
type Copy struct {
	Replica string
	Entries []Entry
	Workers map[string]string // final registrations by worker, as INFO shows them
	Damage  []string          // errors from reading the archive
	Verdict archive.Verdict
}

// Load reads the run recorded in dir. It does not modify the directory.
func Load(dir string) (*Run, error) {
	r := new(Run)
	var err error
	if r.About, r.Operations, err = history.Read(dir); err != nil {
		return nil, err
	}
	if r.About.Replicas < 1 || r.About.For <= 0 {
		return nil, fmt.Errorf("%s does not specify the number of replicas or the duration", filepath.Join(dir, "run.json"))
	}
	if r.Full = history.IsFull(dir); r.Full {
		return r, nil
	}
	names, err := replicaDirs(dir)
	if err != nil {
		return nil, err
	}
	var missing []string
	for i := range r.About.Replicas {
		if name := fmt.Sprintf("lb%d", i+1); !slices.Contains(names, name) {
			missing = append(missing, name)
		}
	}
	if missing != nil {
		return nil, fmt.Errorf("%s has no data for %s", dir, strings.Join(missing, ", "))
	}
	if r.Logs, r.Panics, err = loadPanics(dir); err != nil {
		return nil, err
	}
	if r.Replay, err = loadReplay(dir); err != nil {
		return nil, err
	}
	var places []string
	words := interner{}
	for _, name := range names {
		place := filepath.Join(dir, name)
		c, err := loadCopy(place, name, words)
		switch {
		case errors.Is(err, archive.ErrNone):
			c = Copy{Replica: name}
		case err != nil:
			return nil, err
		default:
			places = append(places, place)
		}
		r.Copies = append(r.Copies, c)
	}
	lost, err := history.Lost(dir)
	if err != nil {
		return nil, err
	}
	for _, place := range lost {
		if _, err := archive.OpenReader(place); !errors.Is(err, archive.ErrNone) {
			places = append(places, place)
		}
	}
	all, err := archive.OpenReader(places...)
	if err != nil {
		return nil, err
	}
	r.Common, r.Differ = all.Compare()
	r.Log, r.Changes, err = replay(all.Records(0, 0), all.StateAt, words)
	return r, err
}

// replicaDirs returns the names of the replica directories in dir (lb1, lb2, ...) in numeric order.
func replicaDirs(dir string) (names []string, err error) {
	list, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	number := func(name string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(name, "lb"))
		return n
	}
	for _, e := range list {
		if e.IsDir() && history.IsReplica(e.Name()) && number(e.Name()) > 0 {
			names = append(names, e.Name())
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
	return names, nil
}

func loadCopy(place, name string, words interner) (Copy, error) {
	c := Copy{Replica: name, Workers: map[string]string{}}
	a, err := archive.OpenReader(place)
	if err != nil {
		return c, err
	}
	for rec, err := range a.Records(0, 0) {
		if err != nil {
			c.Damage = append(c.Damage, err.Error())
			continue
		}
		c.Entries = append(c.Entries, words.newEntry(&rec))
	}
	verdicts, err := a.Verify()
	if err != nil {
		return c, err
	}
	c.Verdict = verdicts[0]
	if len(c.Entries) == 0 {
		return c, nil
	}
	last, _, err := a.StateAt(c.Entries[len(c.Entries)-1].Index)
	if err != nil {
		c.Damage = append(c.Damage, err.Error())
		return c, nil
	}
	for _, n := range last.Nodes() {
		if n.Removed == 0 {
			c.Workers[string(n.Route)] = infoView(n)
		}
	}
	return c, nil
}

// operationsOf yields the operations of one kind, in order.
func (r *Run) operationsOf(kind history.Kind) iter.Seq[*history.Operation] {
	return func(yield func(*history.Operation) bool) {
		for i := range r.Operations {
			if o := &r.Operations[i]; o.Kind == kind && !yield(o) {
				return
			}
		}
	}
}
