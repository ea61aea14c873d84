package http2

import "encoding/binary"

// kind is the type of a frame.
type kind uint8

const (
	kindData kind = iota
	kindHeaders
	kindPriority
	kindReset
	kindSettings
	kindPushPromise
	kindPing
	kindGoAway
	kindWindowUpdate
	kindContinuation
	kindPriorityUpdate kind = 0x10 // RFC 9218, section 7.1
)

const (
	flagEndStream  = 1 << 0
	flagAck        = 1 << 0
	flagEndHeaders = 1 << 2
	flagPadded     = 1 << 3
	flagPriority   = 1 << 5
)

const (
	frameHead = 9
	maxFrame  = 16 << 10 // no client may send a longer payload, and each accepts as much

	// MaxFrame is how long a frame can be. Receive needs a buffer of that size.
	MaxFrame = frameHead + maxFrame
)

// A Code says why a stream or a connection ends (RFC 9113, section 7).
type Code uint32

const (
	NoError Code = iota
	ProtocolError
	InternalError
	FlowControlError
	settingsTimeout
	StreamClosed
	FrameSizeError
	RefusedStream
	Cancel
	CompressionError
	connectError
	EnhanceYourCalm
)

// frame is one that has come.
type frame struct {
	kind    kind
	flags   uint8
	stream  uint32
	payload []byte
}

// cut cuts the first frame off b. n is 0 until it is complete.
func cut(b []byte) (f frame, n int, failed *fault) {
	if len(b) < frameHead {
		return f, 0, nil
	}
	length := lengthOf(b)
	if length > maxFrame {
		return f, 0, &fault{FrameSizeError, "frame exceeds SETTINGS_MAX_FRAME_SIZE"}
	}
	n = frameHead + length
	if len(b) < n {
		return f, 0, nil
	}
	f = headOf(b)
	f.payload = b[frameHead:n]
	return f, n, nil
}

func lengthOf(b []byte) int { return int(b[0])<<16 | int(b[1])<<8 | int(b[2]) }

func headOf(b []byte) frame {
	return frame{kind: kind(b[3]), flags: b[4], stream: binary.BigEndian.Uint32(b[5:]) & maxStream}
}

func (f *frame) has(flag uint8) bool { return f.flags&flag != 0 }

// content is the payload without its padding. false: there is more padding than payload.
func (f *frame) content() ([]byte, bool) {
	b := f.payload
	if !f.has(flagPadded) {
		return b, true
	}
	if len(b) == 0 || int(b[0]) >= len(b) {
		return nil, false
	}
	return b[1 : len(b)-int(b[0])], true
}

// appendFrame appends the head of a frame.
func appendFrame(to []byte, length int, k kind, flags uint8, stream uint32) []byte {
	to = append(to, byte(length>>16), byte(length>>8), byte(length), byte(k), flags)
	return binary.BigEndian.AppendUint32(to, stream)
}

func appendReset(to []byte, stream uint32, why Code) []byte {
	return binary.BigEndian.AppendUint32(appendFrame(to, 4, kindReset, 0, stream), uint32(why))
}

func appendGoAway(to []byte, last uint32, why Code) []byte {
	to = binary.BigEndian.AppendUint32(appendFrame(to, 8, kindGoAway, 0, 0), last)
	return binary.BigEndian.AppendUint32(to, uint32(why))
}

func appendWindowUpdate(to []byte, stream uint32, more int) []byte {
	return binary.BigEndian.AppendUint32(appendFrame(to, 4, kindWindowUpdate, 0, stream), uint32(more))
}

// AppendRefusal appends all that a server says that accepts no request on a connection: the client may send
// them elsewhere.
func AppendRefusal(to []byte, why Code) []byte {
	return appendGoAway(appendFrame(to, 0, kindSettings, 0, 0), 0, why)
}
