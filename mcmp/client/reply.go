package client

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"
)

// These limits, which the Java client lacks, keep a faulty load balancer from exhausting the
// memory.
const (
	maxLine        = 64 << 10
	maxHeaderBytes = 1 << 20
	maxBody        = 64 << 20
)

var errTooLong = errors.New("response too long")

// reply is a parsed reply from a load balancer.
type reply struct {
	status int    // 500 if the status line or headers were malformed
	kind   string // the Type header, which is compared case-sensitively
	mess   string // the Mess header
	close  bool   // Connection: close
	body   string
}

// replyReader parses replies as the Java client does. That parser deviates from HTTP, but a load
// balancer must be compatible with it.
type replyReader struct {
	r      *bufio.Reader
	skipLF bool // the last line ended with CR, so a following LF is part of that line ending
}

func newReplyReader(r io.Reader) *replyReader {
	return &replyReader{r: bufio.NewReader(r)}
}

// readLine reads a line that ends in LF, CR or CRLF. A non-empty line can also end at EOF.
func (rr *replyReader) readLine() (string, error) {
	var b strings.Builder
	for b.Len() <= maxLine {
		c, err := rr.r.ReadByte()
		if err == io.EOF && b.Len() > 0 {
			return b.String(), nil
		}
		if err != nil {
			return "", err
		}
		skip := rr.skipLF && c == '\n'
		rr.skipLF = c == '\r'
		switch {
		case skip:
		case c == '\n' || c == '\r':
			return b.String(), nil
		default:
			b.WriteByte(c)
		}
	}
	return "", errTooLong
}

// readAfterFirstLine reads the rest of a reply whose first line is given. An error means that the
// connection failed. A malformed status line or header gives status 500 instead of an error.
func (rr *replyReader) readAfterFirstLine(line string) (reply, error) {
	broken := reply{status: 500}
	// Skip lines without a space, which may be left over from an earlier reply.
	for total := 0; !strings.Contains(line, " "); {
		var err error
		if line, err = rr.readLine(); err != nil {
			return broken, fmt.Errorf("status line: %w", unexpectedEOF(err))
		}
		if total += len(line) + 1; total > maxHeaderBytes {
			return broken, fmt.Errorf("status line: %w", errTooLong)
		}
	}
	words := strings.SplitN(line, " ", 3)
	if len(words) < 3 { // like the Java client, require a space after the status code
		return broken, nil
	}
	status, err := strconv.Atoi(words[1])
	if err != nil {
		return broken, nil
	}

	out := reply{status: status}
	length, chunked := 0, false
	for total := 0; ; {
		line, err := rr.readLine()
		if err != nil {
			return broken, fmt.Errorf("headers: %w", unexpectedEOF(err))
		}
		if line == "" {
			break
		}
		if total += len(line); total > maxHeaderBytes {
			return broken, fmt.Errorf("headers: %w", errTooLong)
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return broken, nil
		}
		value = javaTrim(value)
		switch strings.ToLower(javaTrim(name)) {
		case "type":
			out.kind = value
		case "mess":
			out.mess = value
		case "content-length":
			if length, err = strconv.Atoi(value); err != nil {
				return broken, nil
			}
		case "connection":
			out.close = strings.EqualFold(value, "close")
		case "transfer-encoding":
			chunked = strings.EqualFold(value, "chunked")
		}
	}
	if status != 200 {
		return out, nil // the body is left unread, and the caller closes the connection
	}
	switch {
	case out.close:
		out.body, err = rr.readToEOF()
	case length > 0:
		out.body, err = rr.readChars(length)
	case chunked:
		out.body, err = rr.readChunks()
	}
	if err != nil {
		return out, fmt.Errorf("body: %w", unexpectedEOF(err))
	}
	return out, nil
}

// readChars reads n UTF-16 code units rather than n bytes, as the Java client does. For a non-ASCII
// body it therefore waits for data that never arrives. EOF ends the read early without an error.
func (rr *replyReader) readChars(n int) (string, error) {
	var b strings.Builder
	for n > 0 {
		c, size, err := rr.r.ReadRune()
		if err == io.EOF {
			break
		}
		if err != nil {
			return "", err
		}
		skip := rr.skipLF && c == '\n'
		rr.skipLF = false
		if skip {
			continue
		}
		n--
		if c > 0xffff { // Java counts a character above U+FFFF as two code units
			n--
		}
		if c == utf8.RuneError && size == 1 {
			b.WriteString("\uFFFD")
		} else {
			b.WriteRune(c)
		}
		if b.Len() > maxBody {
			return "", errTooLong
		}
	}
	return b.String(), nil
}

func (rr *replyReader) readToEOF() (string, error) {
	return rr.readChars(maxBody + 1)
}

// readChunks reads a chunked body. It supports neither chunk extensions nor trailers.
func (rr *replyReader) readChunks() (string, error) {
	var b strings.Builder
	for {
		line, err := rr.readLine()
		if err != nil {
			return "", err
		}
		size, err := strconv.ParseUint(line, 16, 31)
		if err != nil {
			return "", fmt.Errorf("chunk size %q", line)
		}
		if size > 0 {
			piece, err := rr.readChars(int(size))
			if err != nil {
				return "", err
			}
			b.WriteString(piece)
		}
		if b.Len() > maxBody {
			return "", errTooLong
		}
		if _, err := rr.readLine(); err != nil { // the line ending after the chunk, including the last chunk
			return "", err
		}
		if size == 0 {
			return b.String(), nil
		}
	}
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF, for a stream that ends inside a reply.
func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// javaTrim behaves like Java's String.trim.
func javaTrim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}
