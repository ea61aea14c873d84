package observation

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"os"
	"strconv"

	"github.com/quorate/quorate/internal/fsutil"
)

// Request counts are nearly all of a file, and only a report needs them. The outline of a file is its
// content without them. A compressed file can start with a copy of its outline, in a frame that zstd
// decoders skip, so that most queries need not decompress the rest.

const (
	outlineMagic      = "\x51\x2a\x4d\x18" // one of the numbers of skippable frames (RFC 8878, section 3.1.2)
	outlineHeaderSize = 8                  // the magic number, and the length of the compressed outline

	minOutlineSaving = 5 // a file has an outline only if its content is this many times as long
)

// trafficField starts the counts of a record. It cannot be in a string, whose quotes are escaped.
var trafficField = []byte(`,"traffic":[`)

// cutTraffic returns the JSON text of a record up to its counts, which are its last fields, or else up
// to its closing brace.
func cutTraffic(text []byte) []byte {
	if before, _, found := bytes.Cut(text, trafficField); found {
		return before
	}
	return bytes.TrimSuffix(text, []byte("}"))
}

// parseOutline is like parseRecord, but omits the counts.
func parseOutline(line []byte) (record, bool) {
	text, isIntact := textOf(line)
	if !isIntact {
		return record{}, false
	}
	text = cutTraffic(text)
	digits, _ := bytes.CutPrefix(text, []byte(`{"t":`))
	if t, err := strconv.ParseInt(string(digits), 10, 64); err == nil { // most records have only a time
		return record{Time: t}, t > 0
	}
	var r record
	err := json.Unmarshal(append(bytes.Clone(text), '}'), &r)
	return r, err == nil && r.Time > 0
}

// outlineOf returns the outline of a file's content. Damaged lines stay as they are.
func outlineOf(content []byte) (outline []byte) {
	for line := range bytes.Lines(content) {
		text, isIntact := textOf(line)
		if isIntact {
			outline = appendLine(outline, append(bytes.Clone(cutTraffic(text)), '}'))
		} else {
			outline = append(outline, line...)
		}
	}
	return outline
}

// outlineFrame returns the skippable frame for a compressed outline.
func outlineFrame(compressed []byte) []byte {
	header := binary.LittleEndian.AppendUint32([]byte(outlineMagic), uint32(len(compressed)))
	return append(header, compressed...)
}

// readOutline returns the stored outline of f, and reports whether f has an intact one. The files of
// releases up to 0.8.0 have none.
func (f file) readOutline() ([]byte, bool) {
	if !f.isSealed {
		return nil, false
	}
	stored, err := fsutil.OpenFile(f.path(), os.O_RDONLY, 0)
	if err != nil {
		return nil, false
	}
	defer stored.Close()
	header := make([]byte, outlineHeaderSize)
	if _, err := io.ReadFull(stored, header); err != nil || !bytes.HasPrefix(header, []byte(outlineMagic)) {
		return nil, false
	}
	length := binary.LittleEndian.Uint32(header[len(outlineMagic):])
	outline, err := decompress(io.LimitReader(stored, int64(length)), nil)
	return outline, err == nil && len(outline) > 0
}
