package proxy

import (
	"math"

	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

// A clientError wraps an error on the client connection.
type clientError struct{ error }

// framing reports no body for a 205, so that any body that the worker sends is discarded.
func (k *ajpTransport) framing() (http1.Body, int64) {
	if k.x.resp.Status == 205 {
		return http1.NoBody, 0
	}
	return k.x.resp.Body()
}

// expectBody makes relayBody discard the bytes beyond the length.
func (k *ajpTransport) expectBody(length int64, none bool) {
	none = none || k.x.resp.Status == 205
	k.left = length
	k.hasLength = length >= 0
	k.noBody = none
	switch {
	case none:
		k.left = 0
	case length < 0:
		k.left = math.MaxInt64
	}
}

func (k *ajpTransport) discardBody() bool {
	k.expectBody(-1, true)
	return k.relayBody()
}

func (k *ajpTransport) skipBody() bool {
	for skip := beginSkip(); ; {
		event, _, _, took, err := k.stream.Next(k.in[k.at:k.n])
		k.at += took
		skip.bytes += took
		switch {
		case err != nil, event == ajp.Ask:
			return false
		case event == ajp.End:
			return true
		case !skip.mayContinue():
			return false
		case event == ajp.More:
			k.makeRoom()
			n, err := k.readBriefly(k.in[k.n:])
			if n == 0 || err != nil {
				return false
			}
			k.n += n
		}
	}
}

func (k *ajpTransport) relayBody() bool {
	x := k.x
	for k.dropped <= maxDiscardBytes {
		event, piece, _, err := k.nextEvent()
		if gone, ok := err.(clientError); ok {
			return x.response.abort("client", gone.error)
		}
		if err != nil && err != errParking && k.left == 0 {
			break // the client already has the complete body
		}
		if err != nil {
			return x.response.abort(closerOf(err), err)
		}
		switch event {
		case ajp.Data:
			from := k.at - len(piece)
			piece = k.joinBodyPackets(piece)
			n := int(min(k.left, int64(len(piece))))
			k.left -= int64(n)
			x.result.sent += int64(n)
			if err := k.writeAndSplice(from, from+n); err != nil {
				return x.response.abort("client", err)
			}
			if n < len(piece) {
				k.dropped += len(piece) - n
				if !k.noBody {
					k.logExcessBody()
				}
			}
		case ajp.End:
			if k.hasLength && k.left != 0 {
				return x.response.abort("worker", errShortBody)
			}
			return x.response.complete(nil)
		}
	}
	x.response.complete(nil)
	return false
}

// joinBodyPackets extends piece, the body data that nextEvent has just returned, by the data of the
// body packets that were received directly after it, so that one write can send them all.
func (k *ajpTransport) joinBodyPackets(piece []byte) []byte {
	for {
		ahead := k.stream
		event, next, _, took, err := ahead.Next(k.in[k.at:k.n])
		if err != nil || event != ajp.Data {
			return piece
		}
		k.stream, k.at = ahead, k.at+took
		piece = append(piece, next...) // stays within k.in, and overwrites only bytes that were parsed
	}
}

// writeAndSplice sends k.in[from:to] to the client. If at least minSplice bytes of the current packet
// remain, it also splices the data that has already arrived.
func (k *ajpTransport) writeAndSplice(from, to int) error {
	var pipe *wire.Pipe
	if k.hasLength && !k.stream.Owes() && k.connErr == nil {
		pipe = k.openPipe(min(k.left, int64(k.stream.Unread())))
	}
	if pipe == nil {
		return k.x.response.writePacket(k.in, from, to, k.hasLength)
	}
	defer pipe.Close()
	next := k.fillWithPackets(pipe)
	k.x.client.moreFollows = pipe.Len() > 0
	if err := k.x.response.writePacket(k.in, from, to, k.hasLength); err != nil {
		return err
	}
	k.at, k.n = 0, copy(k.in, next)
	return k.drainPipe(pipe)
}

// fillWithPackets adds the data that has already arrived for consecutive large body packets to pipe. It
// reads only the packet framing into memory, and returns any framing bytes that it has not parsed.
func (k *ajpTransport) fillWithPackets(pipe *wire.Pipe) (next []byte) {
	for {
		k.stream.Skip(k.fillPipe(pipe, min(k.left, int64(k.stream.Unread()))))
		if k.stream.Unread() > 0 {
			return nil
		}
		n, _ := k.c.TryRead(k.gap[:k.stream.Gap()]) // the next read detects a closed connection
		ahead := k.stream
		event, _, _, took, err := ahead.Next(k.gap[:n])
		isInsidePacket := err == nil && event == ajp.More && took == n
		isLargePacket := isInsidePacket && ahead.Unread() > directWriteSize
		if !isLargePacket || k.left == 0 || pipe.Len() >= wire.MaxPipeFill {
			return k.gap[:n]
		}
		k.stream = ahead
	}
}
