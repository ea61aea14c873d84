package http1

import (
	"bytes"

	"github.com/quorate/quorate/internal/bytesconv"
)

const (
	maxChunk     = 1 << 62
	maxDigits    = 16
	maxExtension = 256 // maximum length of a chunk extension, in bytes after the semicolon
)

// Chunked decodes a chunked body (RFC 9112, section 7.1). Call Reset before the first use.
type Chunked struct {
	Trailers []byte  // the raw trailer section, complete once Decode reports done
	Fields   []Field // the fields in Trailers

	step      chunkStep
	digits    int    // digits of the chunk size read so far
	extension int    // bytes of the chunk extension read so far
	left      uint64 // bytes remaining in the current chunk
	overhead  int    // bytes of extensions and trailers still allowed; -1 means unlimited
	parser    headerParser
}

type chunkStep uint8

const (
	chunkSize chunkStep = iota
	chunkExtension
	chunkSizeLF
	chunkData
	chunkDataCR
	chunkDataLF
	chunkLast // after the chunk of size 0
	chunkLastLF
	chunkTrailers
	chunkDone
)

// Reset prepares c for a new body. The overhead argument limits the total size in bytes of the
// body's chunk extensions and trailers; 0 means no limit.
func (c *Chunked) Reset(overhead int) {
	if overhead == 0 {
		overhead = -1
	}
	*c = Chunked{Trailers: c.Trailers[:0], Fields: resetFields(c.Fields), overhead: overhead}
}

// Decode decodes as much of src as it can and writes the body data to the spare capacity of dst.
// dst may be src[:0], because the write position never overtakes the read position.
//
// It returns the number of bytes written and the number consumed. done reports that the last chunk
// and the trailers have been read; any bytes after them are not consumed. Until then, took is less
// than len(src) only if dst is full.
func (c *Chunked) Decode(dst, src []byte) (wrote, took int, done bool, err *Error) {
	room := dst[len(dst):cap(dst)]
	i := 0
	for i < len(src) && c.step != chunkDone {
		switch c.step {
		case chunkData:
			n := min(len(src)-i, len(room)-wrote)
			if uint64(n) > c.left {
				n = int(c.left)
			}
			if n == 0 {
				return wrote, i, false, nil
			}
			if to, from := room[wrote:wrote+n], src[i:i+n]; &to[0] != &from[0] {
				copy(to, from)
			}
			wrote += n
			i += n
			if c.left -= uint64(n); c.left == 0 {
				c.step = chunkDataCR
			}
		case chunkTrailers:
			n, err := c.decodeTrailerLine(src[i:])
			i += n
			if err != nil {
				return wrote, i, false, err
			}
		default:
			if err := c.decodeFramingByte(src[i]); err != nil {
				return wrote, i, false, err
			}
			// Consume the byte, unless it starts a trailer field, in which case decodeTrailerLine
			// must read it again.
			if c.step != chunkTrailers {
				i++
			}
		}
	}
	return wrote, i, c.step == chunkDone, nil
}

// Left returns the number of bytes remaining in the current chunk, or 0 between chunks.
func (c *Chunked) Left() uint64 {
	if c.step != chunkData {
		return 0
	}
	return c.left
}

// decodeFramingByte consumes one byte that is neither chunk data nor part of a trailer field.
func (c *Chunked) decodeFramingByte(b byte) *Error {
	switch c.step {
	case chunkSize:
		return c.decodeSizeByte(b)
	case chunkExtension:
		switch {
		case b == '\r':
			c.step = chunkSizeLF
		case b < 0x20 || b == 0x7f:
			return errChunkExt
		case c.extension == maxExtension:
			return errChunkLong
		default:
			c.extension++
			return c.chargeOverhead(1)
		}
	case chunkSizeLF:
		if b != '\n' {
			return errLineEnd
		}
		c.step = chunkData
		if c.left == 0 {
			c.step = chunkLast
		}
	case chunkDataCR:
		if b != '\r' {
			return errChunkEnd
		}
		c.step = chunkDataLF
	case chunkDataLF:
		if b != '\n' {
			return errChunkEnd
		}
		c.step = chunkSize
		c.digits = 0
		c.extension = 0
	case chunkLast:
		if b == '\r' {
			c.step = chunkLastLF
			return nil
		}
		c.step = chunkTrailers
	case chunkLastLF:
		if b != '\n' {
			return errLineEnd
		}
		c.step = chunkDone
	}
	return nil
}

// decodeSizeByte consumes one byte of a chunk size, which has 1 to 16 hex digits and is at most
// 2^62.
func (c *Chunked) decodeSizeByte(b byte) *Error {
	switch {
	case classes[b]&isHex != 0:
		if c.digits == maxDigits {
			return errChunkSize
		}
		d := uint64(b & 0xf)
		if b >= 'A' {
			d += 9
		}
		c.digits++
		c.left = c.left<<4 | d
		if c.left > maxChunk {
			return errChunkBig
		}
	case c.digits == 0:
		return errChunkSize
	case b == '\r':
		c.step = chunkSizeLF
	case b == ';':
		c.step = chunkExtension
		return c.chargeOverhead(1)
	default:
		return errChunkSize
	}
	return nil
}

func (c *Chunked) chargeOverhead(n int) *Error {
	switch {
	case c.overhead < 0:
	case n > c.overhead:
		return errOverhead
	default:
		c.overhead -= n
	}
	return nil
}

// decodeTrailerLine consumes src up to the end of the current trailer line and returns the number
// of bytes consumed.
func (c *Chunked) decodeTrailerLine(src []byte) (int, *Error) {
	n := bytes.IndexByte(src, '\n') + 1
	if n == 0 {
		n = len(src)
	}
	over := c.overhead >= 0 && n > c.overhead
	if over {
		n = c.overhead
	}
	c.Trailers = append(c.Trailers, src[:n]...)
	switch what, err := c.parser.parseLine(c.Trailers, nextFieldSlot(&c.Fields)); {
	case err != nil:
		return n, err
	case over:
		return n, errOverhead
	case what == field:
		c.Fields = c.Fields[:len(c.Fields)+1]
	case what == blank:
		c.step = chunkDone
	}
	return n, c.chargeOverhead(n)
}

// TrailerAllowed reports whether the trailer field f, parsed from b, can be forwarded. It rejects
// hop-by-hop fields and fields that affect framing, routing or authentication (RFC 9110, section
// 6.5.1).
func TrailerAllowed(f *Field, b []byte) bool { return trailerAllowed(f.Name.Of(b)) }

// AppendTrailerNames appends the value of the Trailer header for a message that is forwarded with
// its trailers. The value lists the names from the message's own Trailer headers, except those that
// TrailerAllowed rejects.
func AppendTrailerNames(to []byte, fields []Field, b []byte) []byte {
	start := len(to)
	for i := range fields {
		f := &fields[i]
		if f.ID != Trailer || f.Listed {
			continue
		}
		for list := f.Value.Of(b); len(list) > 0; {
			var name []byte
			if name, list = cutListElement(list); !ValidFieldName(name) || !trailerAllowed(name) {
				continue
			}
			if len(to) > start {
				to = append(to, ", "...)
			}
			to = append(to, name...)
		}
	}
	return to
}

func trailerAllowed(name []byte) bool {
	if NameOf(name) != Other || bytes.IndexByte(name, '_') >= 0 {
		return false
	}
	isPrecondition := len(name) > 3 && bytesconv.EqualLower(name[:3], "if-")
	if isPrecondition {
		return false
	}
	for _, never := range forbiddenTrailers {
		if bytesconv.EqualLower(name, never) {
			return false
		}
	}
	return true
}

// forbiddenTrailers lists fields that are not allowed as trailers. Fields that NameOf recognizes
// are also forbidden, and are not repeated here.
var forbiddenTrailers = [...]string{
	"age", "authentication-info", "cache-control", "content-encoding", "content-location", "content-range",
	"expires", "max-forwards", "pragma", "proxy-authenticate", "proxy-authentication-info", "proxy-status", "range",
	"retry-after", "set-cookie2", "vary", "via", "warning", "www-authenticate",
}
