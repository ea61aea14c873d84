package observation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strconv"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

const (
	formatVersion = 1

	// A replica writes a record at least every heartbeat. Two records that are more than maxSilence apart
	// have a gap between them. The last record of a running or killed replica counts for one more grace.
	heartbeat  = 5 * time.Second
	maxSilence = 3 * heartbeat
	grace      = heartbeat + time.Second

	checkpointInterval = 5 * time.Minute
	fileSpan           = time.Hour // a file has no record that is this much later than its first
)

// A record is one line of a file. With only a time, it is a heartbeat.
type record struct {
	Time       int64       `json:"t"` // Unix ms, by the replica's clock
	Checkpoint *checkpoint `json:"checkpoint,omitempty"`
	Events     []event     `json:"events,omitempty"`
	Traffic    []Traffic   `json:"traffic,omitempty"` // of the minute that starts at Minute
	Minute     int64       `json:"minute,omitempty"`
}

func (r *record) time() time.Time { return time.UnixMilli(r.Time).UTC() }

// A checkpoint lists all conditions, so that reading can start there.
type checkpoint struct {
	Version int     `json:"version"`
	Replica string  `json:"replica"`
	Open    []event `json:"open,omitempty"`
}

// Traffic counts requests to one application. An empty Context stands for those that reached none.
type Traffic struct {
	Host         string `json:"host,omitempty"`
	Context      string `json:"context,omitempty"`
	Requests     uint64 `json:"requests"`
	ClientErrors uint64 `json:"4xx,omitempty"`
	ServerErrors uint64 `json:"5xx,omitempty"`
	Abandoned    uint64 `json:"abandoned,omitempty"` // the client disconnected before the response

	// Release 0.5.0 neither writes nor reads these.
	Outcomes  outcome.Counts `json:"outcomes,omitzero"`
	Latency   []uint64       `json:"latency,omitempty"` // by counters.LatencyBounds, without trailing zeros
	Slow      uint64         `json:"slow,omitempty"`    // answered only after outcome.SlowAfter
	Standouts []Standout     `json:"standouts,omitempty"`

	counters.Disruptions // releases up to 0.6.0 neither write nor read these

	// The parts of Outcomes in these classes, since release 0.7.0. To save space, only counts with failures have them.
	Background outcome.Counts `json:"background,omitzero"`
	Exempt     outcome.Counts `json:"exempt,omitzero"`
}

// An event is the stored form of an observation.
type event struct {
	Time     int64  `json:"t"`
	Index    uint64 `json:"index"`
	Op       string `json:"op"`
	Route    string `json:"route,omitempty"`
	Context  string `json:"context,omitempty"`
	Alias    string `json:"alias,omitempty"`
	Peer     string `json:"peer,omitempty"`
	Code     string `json:"code,omitempty"`
	Term     uint64 `json:"term,omitempty"`
	Source   string `json:"source,omitempty"`
	Detail   string `json:"detail,omitempty"`
	Brief    string `json:"brief,omitempty"`
	Flapping bool   `json:"flapping,omitempty"`
}

func storeEvents(list []api.Event) (stored []event) {
	for i := range list {
		e := &list[i]
		stored = append(stored, event{e.Time.UnixMilli(), e.Index, e.Op, e.Route, e.Context, e.Alias, e.Peer, e.Code, e.Term, e.Source, e.Detail, e.Brief, e.Flapping})
	}
	return stored
}

func loadEvents(stored []event, replica string) (list []api.Event) {
	for i := range stored {
		e := &stored[i]
		list = append(list, api.Event{Time: time.UnixMilli(e.Time).UTC(), Index: e.Index, Op: e.Op, Route: e.Route, Context: e.Context, Alias: e.Alias, Peer: e.Peer,
			Code: e.Code, Term: e.Term, Source: e.Source, Detail: e.Detail, Brief: e.Brief, Flapping: e.Flapping, Replica: replica, Position: -1})
	}
	return list
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendTo appends the line for r.
func (r *record) appendTo(b []byte) []byte {
	text, _ := json.Marshal(r) // a record has only strings and numbers
	return appendLine(b, text)
}

func appendLine(b, text []byte) []byte {
	return fmt.Appendf(b, "%08x %s\n", crc32.Checksum(text, castagnoli), text)
}

// textOf returns the JSON text of a line, and reports whether the line is complete and intact.
func textOf(line []byte) ([]byte, bool) {
	line, isComplete := bytes.CutSuffix(line, []byte("\n"))
	checksum, text, _ := bytes.Cut(line, []byte(" "))
	want, err := strconv.ParseUint(string(checksum), 16, 32)
	return text, isComplete && err == nil && uint32(want) == crc32.Checksum(text, castagnoli)
}

// isBeingWritten reports whether the replica is writing a line, or was killed while it did.
func isBeingWritten(line []byte) bool { return !bytes.HasSuffix(line, []byte("\n")) }

// parseRecord parses a line, and reports whether it is complete and intact.
func parseRecord(line []byte) (r record, ok bool) {
	text, isIntact := textOf(line)
	if !isIntact {
		return r, false
	}
	return r, json.Unmarshal(text, &r) == nil && r.Time > 0
}

// canFollow reports whether r has a known version, and is not earlier than the record before it.
func (r *record) canFollow(last time.Time) bool {
	return (r.Checkpoint == nil || r.Checkpoint.Version == formatVersion) && !r.time().Before(last)
}
