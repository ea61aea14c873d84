// Package history reads and writes the results directory of a run. In it, run.json holds the
// parameters and history.jsonl has one line per operation. The replicas' data directories, with
// their archives, are in the same directory.
package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// About holds the parameters of a run.
type About struct {
	Seed     uint64        `json:"seed"`
	For      time.Duration `json:"for_ns"`
	Replicas int           `json:"replicas"`
	Faults   []string      `json:"faults"`
	Features []string      `json:"features,omitempty"` // the enabled features of the workload
	LeftOut  []string      `json:"left_out,omitempty"` // skipped faults and features, each with the reason
	Began    time.Time     `json:"began"`
	Repeat   string        `json:"repeat"`            // the command that repeats the run
	Version  string        `json:"version,omitempty"` // quorate's version

	// Makes lists the kinds of operations that the workload and the faults produce. The run is
	// inconclusive if the history lacks one of these kinds. Checks that need other kinds are
	// skipped.
	Makes []Kind `json:"makes,omitempty"`
}

// flushDelay is the longest time for which a Writer buffers an operation, and so the most history
// that a killed run can lose.
const flushDelay = time.Second

// Writer records a history during a run. It is safe for concurrent use.
type Writer struct {
	mu    sync.Mutex
	file  *os.File
	lines *bufio.Writer // buffers writes to file
	flush *time.Timer   // flush timer; running while the buffer holds data
	err   error         // the first error
	count map[Kind]int
	last  string // description of the last fault
}

// Create starts a new history in dir. It fails if dir already has one.
func Create(dir string, a About) (*Writer, error) {
	text, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, "history.jsonl"), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "run.json"), append(text, '\n'), 0o644); err != nil {
		f.Close()
		return nil, err
	}
	w := &Writer{file: f, lines: bufio.NewWriterSize(f, 64<<10), count: map[Kind]int{}}
	w.flush = time.AfterFunc(flushDelay, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.lines.Flush() // Writer.Close reports any write error
	})
	return w, nil
}

// Add records a completed operation. Write errors are returned by Close.
func (w *Writer) Add(o Operation) {
	o.Began, o.Ended = o.Began.UTC(), o.Ended.UTC() // quorate also prints all times in UTC
	line, err := json.Marshal(o)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		if w.lines.Buffered() == 0 {
			w.flush.Reset(flushDelay)
		}
		_, err = w.lines.Write(append(line, '\n'))
	}
	if w.err == nil {
		w.err = err
	}
	w.count[o.Kind]++
	if o.Kind == Fault {
		w.last = strings.TrimSpace(o.What + " " + o.Who)
	}
}

// Count returns the number of operations of kind k recorded so far.
func (w *Writer) Count(k Kind) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count[k]
}

// LastFault returns the name and the target of the most recent fault.
func (w *Writer) LastFault() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Close flushes and closes the history, and returns any error that occurred while writing it.
func (w *Writer) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.flush.Stop()
	return errors.Join(w.err, w.lines.Flush(), w.file.Close())
}

// Read returns the parameters and the history of the run recorded in dir.
func Read(dir string) (a About, list []Operation, err error) {
	text, err := os.ReadFile(filepath.Join(dir, "run.json"))
	if err != nil {
		return a, nil, err
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return a, nil, fmt.Errorf("%s: %w", filepath.Join(dir, "run.json"), err)
	}
	f, err := os.Open(filepath.Join(dir, "history.jsonl"))
	if err != nil {
		return a, nil, err
	}
	defer f.Close()
	lines := bufio.NewReader(f)
	for number := 1; ; number++ {
		line, end := lines.ReadBytes('\n')
		if end != nil && end != io.EOF {
			return a, nil, end
		}
		if len(line) > 0 {
			var o Operation
			err := json.Unmarshal(line, &o)
			// Ignore a truncated last line: the run was killed in the middle of a write. The
			// history then has no End operation, so the checkers know that it is incomplete.
			if err != nil && end == io.EOF {
				return a, list, nil
			}
			if err == nil {
				err = o.validate()
			}
			if err != nil {
				return a, nil, fmt.Errorf("%s, line %d: %w", f.Name(), number, err)
			}
			list = append(list, o)
		}
		if end == io.EOF {
			return a, list, nil
		}
	}
}

// ReplayFile is the file in a results directory with the outages that `quorate replay log` showed after the run.
const ReplayFile = "replay.jsonl"
