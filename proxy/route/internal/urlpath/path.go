// Package urlpath validates, normalizes and encodes request targets, so that quorate and the workers
// agree on the resource that a target denotes.
package urlpath

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/route/internal/reason"
)

// EncodedSlash specifies how %2F in a path is handled (traffic.path.encoded_slash).
type EncodedSlash uint8

// The ways to handle an encoded slash.
const (
	SlashReject EncodedSlash = iota // rejected with 400, as in Tomcat
	SlashKeep                       // treated as three ordinary bytes, as in Undertow
	SlashDecode                     // treated and forwarded as a slash
)

// Options holds the traffic.path settings. The zero value is the default configuration.
type Options struct {
	EncodedSlash EncodedSlash
	ResolveDots  bool // dot_segments: decode; if false, paths with dot segments are rejected
	MergeSlashes bool // merge_slashes

	KeepBackslash bool // %5C is an ordinary character, which only a rule can allow
}

// A Path is a parsed request target. Match and Target always denote the same resource, so the path
// used for routing is the path that the worker receives.
type Path struct {
	Match     string // the path compared with contexts and rules: decoded, without path parameters; "//" is kept
	Collapsed string // the Match path with "//" collapsed to "/", or "" if it contains no "//"
	Target    string // forwarded to the worker: the encoded path with parameters, and the query; see Escape
	sent      int32  // length of the path in Target
	params    bool   // the path has parameters

	hasBackslash bool // the path has %5C outside its parameters
}

// FromDecoded returns a Path for matching a path that no client has sent. It validates nothing.
func FromDecoded(path string) Path { return Path{Match: path, Target: path, sent: int32(len(path))} }

// HasParams reports whether p has path parameters.
func (p *Path) HasParams() bool { return p.params }

// HasBackslash reports whether p has %5C outside its parameters.
func (p *Path) HasBackslash() bool { return p.hasBackslash }

// DerivedOptions returns the options for parsing a target that is derived from p. They allow %5C only
// if p has one.
func (p *Path) DerivedOptions(slashes EncodedSlash) Options {
	return Options{EncodedSlash: slashes, KeepBackslash: p.hasBackslash}
}

// Sent returns the path to forward, without the query.
func (p *Path) Sent() string { return p.Target[:p.sent] }

// Query returns the raw query with its "?", or "".
func (p *Path) Query() string { return p.Target[p.sent:] }

// Parse parses a request target that starts with "/". A Reason other than None means that the
// target must be rejected with 400, because workers could interpret it in different ways. Parse
// does not allocate for a plain path, with or without trailing path parameters.
//
// Whether a path with empty segments is rejected depends on the contexts, so routing checks that.
func Parse(target string, o Options) (Path, reason.Reason) {
	var p Path
	_, why := p.Parse(target, o, nil)
	return p, why
}

// Parse is like the function [Parse], but parses into p. It appends rewritten parts to scratch and returns the
// extended slice. It does not allocate if scratch has capacity for four times the forwarded target.
// p shares memory with target and scratch, and is valid until either is overwritten.
func (p *Path) Parse(target string, o Options, scratch []byte) ([]byte, reason.Reason) {
	*p = Path{}
	if target == "" || target[0] != '/' {
		return scratch, reason.BadTarget
	}
	end := strings.IndexByte(target, '?')
	if end < 0 {
		end = len(target)
	}
	var all, pairs, before uint8
	for i := range end {
		class := byteClasses[target[i]]
		all |= class
		pairs |= class & (before << 1)
		before = class
	}
	for i := end; i < len(target); i++ {
		all |= byteClasses[target[i]] & (badByte | notASCII)
	}
	if all&(badByte|backslash) != 0 {
		return scratch, invalidByteReason(target, end)
	}
	if all&(notInPath|notASCII) != 0 {
		at := len(scratch)
		scratch = appendEscaped(scratch, target)
		return p.Parse(bytesconv.UnsafeString(scratch[at:]), o, scratch)
	}
	p.Target = target
	p.sent = int32(end)
	p.params = all&semicolon != 0
	if all&(percent|semicolon) == 0 && pairs&dotOrSlash == 0 {
		p.Match = target[:end]
		return scratch, reason.None
	}
	if all&percent == 0 && pairs&dotOrSlash == 0 {
		if cut := strings.IndexByte(target[:end], ';'); strings.IndexByte(target[cut:end], '/') < 0 {
			p.Match = target[:cut]
			return scratch, reason.None
		}
	}
	return p.decode(o, scratch)
}

// Byte classes of a request target, one bit each. dotOrSlash must be the bit after slash, because
// Path.Parse detects "//" and "/." by shifting the previous byte's class left by one.
const (
	slash uint8 = 1 << iota
	dotOrSlash
	percent
	semicolon
	backslash
	notInPath // must be percent-encoded in the path
	notASCII  // must be percent-encoded everywhere
	badByte
)

var byteClasses = buildByteClasses()

func buildByteClasses() (t [256]uint8) {
	for c := range t {
		switch {
		case c < 0x21 || c == 0x7f:
			t[c] = badByte
		case c > 0x7f:
			t[c] = notASCII
		}
	}
	for _, c := range "\"<>[]^`{|}" {
		t[c] = notInPath
	}
	t['/'] = slash | dotOrSlash
	t['.'] = dotOrSlash
	t['%'] = percent
	t[';'] = semicolon
	t['\\'] = backslash
	t['#'] = badByte
	return t
}

// invalidByteReason returns the Reason for the first invalid byte of a target. The end argument is
// the length of the target's path.
func invalidByteReason(target string, end int) reason.Reason {
	for i := range len(target) {
		switch class := byteClasses[target[i]]; {
		case class&badByte != 0:
			return reason.BadByte
		case class&backslash != 0 && i < end:
			return reason.Backslash
		}
	}
	return reason.None
}

// decode is the slow path of Parse, for a path with percent-encoding, inner path parameters, dot
// segments or empty segments.
func (p *Path) decode(o Options, scratch []byte) ([]byte, reason.Reason) {
	var (
		path  = p.Sent()
		start = len(scratch)
		b     = slices.Grow(scratch, len(path))
		from  = start + 1 // start of the current segment's name in b
		// Whether the path has dot segments, has empty segments, and is forwarded in a different
		// form than it was received.
		dots, empty, changed bool
	)
	ends := func(last bool) { // sets dots and empty for the segment that has just ended, b[from:]
		switch len(b) - from {
		case 0:
			empty = empty || !last
		case 1, 2:
			dots = dots || (b[from] == '.' && b[len(b)-1] == '.')
		}
	}
	for i := 0; i < len(path); i++ {
		c := path[i]
		switch {
		case c == '/':
			if i > 0 {
				ends(false)
			}
			from = len(b) + 1
		case c == ';': // skip the path parameters, which are not part of the matched path
			next := strings.IndexByte(path[i:], '/')
			if next < 0 {
				next = len(path) - i
			}
			i += next - 1
			continue
		case c == '%':
			if i+2 >= len(path) {
				return scratch, reason.BadEscape
			}
			hi, lo := unhex(path[i+1]), unhex(path[i+2])
			if hi > 15 || lo > 15 {
				return scratch, reason.BadEscape
			}
			i += 2
			switch c = hi<<4 | lo; c {
			case 0:
				return scratch, reason.EncodedNUL
			case '\\':
				if !o.KeepBackslash {
					return scratch, reason.Backslash
				}
				p.hasBackslash = true
			case '/':
				switch o.EncodedSlash {
				case SlashReject:
					return scratch, reason.SlashEscaped
				case SlashKeep:
					b = append(b, path[i-2:i+1]...)
					continue
				case SlashDecode:
					ends(false)
					from, changed = len(b)+1, true
				}
			}
		}
		b = append(b, c)
	}
	ends(true)

	merge := empty && o.MergeSlashes
	switch {
	case dots && !o.ResolveDots:
		return scratch, reason.DotSegment
	case dots && empty && !merge:
		return scratch, reason.EmptySegment // Tomcat and Undertow would resolve this path to different resources
	case dots || merge || changed:
		why := reason.None
		if b, why = p.rebuildPath(b, start, o); why != reason.None {
			return scratch, why
		}
	case strings.HasPrefix(path, bytesconv.UnsafeString(b[start:])):
		p.Match = path[:len(b)-start]
		b = b[:start]
	default:
		p.Match = bytesconv.UnsafeString(b[start:])
	}
	if empty && !merge {
		at := len(b)
		b = appendCollapsed(b, p.Match)
		p.Collapsed = bytesconv.UnsafeString(b[at:])
	}
	return b, reason.None
}

// A segment is the text between two slashes: its decoded name, and its raw form including
// parameters.
type segment struct{ name, raw string }

// rebuildPath resolves dot segments, merges slashes and decodes encoded slashes as o specifies, and
// appends the resulting Match and Target to b. The decoded path starts at b[start].
func (p *Path) rebuildPath(b []byte, start int, o Options) ([]byte, reason.Reason) {
	var (
		few   [24]segment
		kept  = few[:0]
		names = bytesconv.UnsafeString(b[start:])[1:]
		raws  = p.Sent()[1:]
	)
	for more := true; more; {
		var s segment
		s.name, names, more = strings.Cut(names, "/")
		s.raw, raws = cutRaw(raws, o.EncodedSlash == SlashDecode)
		switch {
		case s.name == "" && more && o.MergeSlashes:
		case s.name == "." || s.name == "..":
			if s.name == ".." {
				if len(kept) == 0 {
					return b, reason.DotSegment // ".." would lead above the root
				}
				kept = kept[:len(kept)-1]
			}
			if !more {
				kept = append(kept, segment{})
			}
		default:
			kept = append(kept, s)
		}
	}

	query := p.Query()
	b = slices.Grow(b, len(p.Target)+len(p.Sent()))
	at := len(b)
	for _, s := range kept {
		b = append(b, '/')
		b = append(b, s.name...)
	}
	p.Match = bytesconv.UnsafeString(b[at:])
	at = len(b)
	for _, s := range kept {
		b = append(b, '/')
		b = append(b, s.raw...)
	}
	p.sent = int32(len(b) - at)
	b = append(b, query...)
	p.Target = bytesconv.UnsafeString(b[at:])
	p.params = strings.Contains(p.Sent(), ";")
	return b, reason.None
}

// cutRaw splits the first segment off a path that is still percent-encoded. If the decoded argument
// is true, a %2F outside a path parameter also ends the segment.
func cutRaw(path string, decoded bool) (first, rest string) {
	param := false
	for i := range len(path) {
		switch {
		case path[i] == '/':
			return path[:i], path[i+1:]
		case path[i] == ';':
			param = true
		case path[i] == '%' && decoded && !param:
			isEncodedSlash := path[i+1] == '2' && unhex(path[i+2]) == 0xf
			if isEncodedSlash {
				return path[:i], path[i+3:]
			}
		}
	}
	return path, ""
}

// appendCollapsed appends path to b without its empty segments. A trailing slash is preserved.
func appendCollapsed(b []byte, path string) []byte {
	for i := range len(path) {
		if i == 0 || path[i] != '/' || path[i-1] != '/' {
			b = append(b, path[i])
		}
	}
	return b
}

// unhex returns the value of a hex digit, or a value above 15 for any other byte.
func unhex(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10
	}
	return 255
}
