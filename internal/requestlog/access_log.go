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
	maxScan   = 256 << 20 // what the search for an ID reads of each file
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

// FindInAccessLog searches the access log and its uncompressed rotated files for a request. It returns nil if
// there is none.
func (s Source) FindInAccessLog(ctx context.Context, id string) (*Request, error) {
	line, err := findExactly(ctx, s.AccessLog, id)
	if _, isULID := TimeOf(id); line == nil && isULID && id != strings.ToUpper(id) { // quorate's own IDs are in upper case
		line, err = findExactly(ctx, s.AccessLog, strings.ToUpper(id))
	}
	if line == nil {
		return nil, err
	}
	var l accessLine
	if !json.Valid(line) || !l.parse(line) {
		return nil, errors.New("the request's line is damaged")
	}
	return new(l.record(s.State)), nil
}

func findExactly(ctx context.Context, file, id string) ([]byte, error) {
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
			return line, nil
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
	f, size, err := openRegular(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	buf := make([]byte, chunkSize)
	low := max(0, size-maxScan)
	if dated {
		low = seek(f, size, buf, func(end time.Time) bool { return !end.IsZero() && end.Before(start.Add(-disorder)) })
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
	var l accessLine
	for line := range bytes.Lines(text) {
		if l.parse(line) {
			return l.End()
		}
	}
	return time.Time{}
}

// readBackwards calls visit for the lines of an access log and its uncompressed rotated files, newest first, until
// it returns false. It skips most lines of requests that have ended after latest.
func readBackwards(ctx context.Context, file string, latest time.Time, visit func(line []byte) bool) error {
	buf := make([]byte, chunkSize)
	for _, name := range slices.Backward(append(rotatedSince(file, time.Time{}), file)) {
		isDone, err := readFileBackwards(ctx, name, buf, latest, visit)
		if isDone || err != nil {
			return err
		}
	}
	return nil
}

func readFileBackwards(ctx context.Context, name string, buf []byte, latest time.Time, visit func([]byte) bool) (isDone bool, _ error) {
	f, size, err := openRegular(name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	end := min(seek(f, size, buf, latest.After)+2*probeSize, size)
	for end > 0 {
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		start := max(end-chunkSize, 0)
		chunk := buf[:end-start]
		if _, err := f.ReadAt(chunk, start); err != nil {
			return false, fmt.Errorf("%s: %w", name, err)
		}
		end = start
		if first := bytes.IndexByte(chunk, '\n') + 1; start > 0 && first < len(chunk) { // the next chunk has that whole line
			end += int64(first)
			chunk = chunk[first:]
		}
		for _, line := range slices.Backward(slices.Collect(bytes.Lines(chunk))) {
			if !visit(line) {
				return true, nil
			}
		}
	}
	return false, nil
}

func openRegular(name string) (f *os.File, size int64, err error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() { // reading a pipe would block, or consume the log
		return nil, 0, fmt.Errorf("%s is not a regular file", name)
	}
	f, err = os.Open(name)
	return f, info.Size(), err
}

// seek returns an offset that is at most probeSize before the first line whose request has not ended early. The
// end is zero where no line can be read.
func seek(f *os.File, size int64, buf []byte, isEarly func(end time.Time) bool) int64 {
	low, high := int64(0), size
	for high-low > probeSize {
		middle := (low + high) / 2
		n, _ := f.ReadAt(buf[:probeSize], middle)
		if isEarly(firstEnd(buf[:n])) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}
