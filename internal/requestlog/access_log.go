package requestlog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"
)

const (
	probeSize = 64 << 10  // what a step of the binary search reads
	chunkSize = 1 << 20   // longer lines are not found
	maxScan   = 256 << 20 // what a search reads of each file
)

// TimeOf returns the start of a request, if quorate generated its ID. An ID from a trusted proxy has no time.
func TimeOf(id string) (time.Time, bool) {
	u, err := ulid.ParseStrict(id)
	if err != nil {
		return time.Time{}, false
	}
	return ulid.Time(u.Time()), true
}

var (
	anyID = regexp.MustCompile(`^[\w.-]{1,64}$`)
	// usualID matches a ULID, even one that was copied incompletely, a UUID, and nginx's $request_id.
	usualID = regexp.MustCompile(`^(0[0-9A-Za-z]{19,29}|[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){4}[0-9a-fA-F]{8})$`)
)

// IsID reports whether text can be the ID of a request.
func IsID(text string) bool { return anyID.MatchString(text) }

// LooksLikeID reports whether text is more likely the ID of a request than a host name.
func LooksLikeID(text string) bool { return usualID.MatchString(text) }

// FindInAccessLog searches an access log in the JSON format, and its uncompressed rotated files, for a
// request. It returns nil if there is none. The result still contains the secrets of its line.
func FindInAccessLog(ctx context.Context, file, id string) (*Request, error) {
	r, err := findExactly(ctx, file, id)
	if _, isULID := TimeOf(id); r == nil && isULID && id != strings.ToUpper(id) { // quorate's own IDs are in upper case
		return findExactly(ctx, file, strings.ToUpper(id))
	}
	return r, err
}

func findExactly(ctx context.Context, file, id string) (*Request, error) {
	start, dated := TimeOf(id)
	// A request can end in the file after the one in which it started.
	names := append(rotatedSince(file, start), file)
	if !dated {
		slices.Reverse(names)
	}
	names = names[:min(len(names), 2)]
	var problem error
	for _, name := range names {
		line, err := findLine(ctx, name, []byte(`"request_id":"`+id+`"`), start, dated)
		if line != nil {
			return parseLine(line)
		}
		problem = errors.Join(problem, err)
	}
	return nil, problem
}

// rotatedSince returns the files that were rotated after a time, such as access.log.1 or
// access.log-20261124, oldest first.
func rotatedSince(file string, start time.Time) (names []string) {
	entries, _ := os.ReadDir(filepath.Dir(file))
	var found []os.FileInfo
	for _, e := range entries {
		suffix, ok := strings.CutPrefix(e.Name(), filepath.Base(file))
		if info, err := e.Info(); ok && suffix != "" && strings.Trim(suffix, ".-_0123456789") == "" && err == nil && !info.ModTime().Before(start.Add(-time.Second)) {
			found = append(found, info)
		}
	}
	slices.SortFunc(found, func(a, b os.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for _, info := range found {
		names = append(names, filepath.Join(filepath.Dir(file), info.Name()))
	}
	return names
}

// findLine returns the line that contains key. Lines are in the order in which their requests ended, so it
// reads from the first one that ended after start. Without a time, it reads the end of the file.
func findLine(ctx context.Context, name string, key []byte, start time.Time, dated bool) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() { // reading a pipe would block, or consume the log
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	buf := make([]byte, chunkSize)
	low, high := max(0, info.Size()-maxScan), info.Size()
	if dated {
		for low = 0; high-low > probeSize; {
			middle := (low + high) / 2
			n, _ := f.ReadAt(buf[:probeSize], middle)
			if end := firstEnd(buf[:n]); !end.IsZero() && end.Before(start.Add(-time.Second)) {
				low = middle
			} else {
				high = middle
			}
		}
	}
	for at := low; at < low+maxScan && ctx.Err() == nil; {
		n, err := f.ReadAt(buf, at)
		lines := buf[:bytes.LastIndexByte(buf[:n], '\n')+1]
		if i := bytes.Index(lines, key); i >= 0 {
			return lines[bytes.LastIndexByte(lines[:i], '\n')+1 : i+bytes.IndexByte(lines[i:], '\n')], nil
		}
		if err == io.EOF {
			return nil, nil
		} else if err != nil {
			return nil, err
		} else if len(lines) == 0 {
			lines = buf
		}
		at += int64(len(lines))
	}
	return nil, ctx.Err()
}

// firstEnd returns when the request of the first complete line ended, or zero if there is none.
func firstEnd(text []byte) time.Time {
	for line := range bytes.Lines(text) {
		if r, err := parseLine(line); err == nil && !r.Time.IsZero() {
			return r.End()
		}
	}
	return time.Time{}
}

func parseLine(line []byte) (*Request, error) {
	var l struct {
		Request
		ID           string  `json:"request_id"`
		Attempts     int     `json:"attempts"`
		RouteWanted  string  `json:"route_wanted"`
		RouteChanged bool    `json:"route_changed"`
		Connect      Seconds `json:"connect_duration"`
		Response     Seconds `json:"response_duration"`
	}
	if err := json.Unmarshal(line, &l); err != nil {
		return nil, errors.New("the request's line is damaged")
	}
	r := l.Request
	r.ID, r.SessionRoute, r.Failover, r.Stream = l.ID, l.RouteWanted, l.RouteChanged, r.Status == 101
	if l.Attempts == 1 { // the log does not describe the attempts of a retried request
		a := Attempt{Worker: r.Worker, Duration: r.Duration, Connect: l.Connect, Response: l.Response, Error: r.Error}
		if r.ClosedBy != "quorate" && r.Status != 499 {
			a.Status = r.Status
		}
		r.Attempts = []Attempt{a}
	}
	return &r, nil
}
