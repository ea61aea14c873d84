// Package check judges a recorded run. Its checks are pure functions of what everybody did and saw,
// and of the replicas' archives.
package check

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// Run is a recorded run in memory.
type Run struct {
	About      history.About
	Operations []history.Operation
	Log        []Entry // what any archive has
	Changes    []Change
	Copies     []Copy
	Common     int                  // entries that several replicas have
	Differ     []archive.Difference // of them, those after which the states differ
	Full       bool                 // the disk of the record was full, so nothing is known of the replicas
}

// Copy is what one replica's archive holds.
type Copy struct {
	Replica string
	Entries []Entry
	Workers map[string]string // after the last entry, as INFO shows them
	Damage  []string          // what could not be read
	Verdict archive.Verdict
}

// Load reads the run in dir. It changes nothing there.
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
	names, err := replicas(dir)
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
	var places []string
	words := vocabulary{}
	for _, name := range names {
		place := filepath.Join(dir, name)
		c, err := load(place, name, words)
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

// replicas are the folders of replicas in dir: lb1, lb2 …
func replicas(dir string) (names []string, err error) {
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

func load(place, name string, words vocabulary) (Copy, error) {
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
		c.Entries = append(c.Entries, words.entry(&rec))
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
			c.Workers[string(n.Route)] = shown(n)
		}
	}
	return c, nil
}
