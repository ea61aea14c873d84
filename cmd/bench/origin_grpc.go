//go:build linux

package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// callBody is the size of the request body of a gRPC call.
const callBody = 128

// grpcMessage returns a body of n bytes that is one gRPC message.
func grpcMessage(n int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(n-5)), pattern(n-5)...)
}

// serveGRPC serves the unary calls on an HTTP/2 connection, from which it has already read some bytes. The
// responses are too small for flow control to delay them.
func serveGRPC(c net.Conn, read []byte) error {
	in := bufio.NewReaderSize(io.MultiReader(bytes.NewReader(read), c), 64<<10)
	if _, err := in.Discard(len(http2.ClientPreface)); err != nil {
		return err
	}
	var out, block bytes.Buffer
	framer, encoder := http2.NewFramer(&out, in), hpack.NewEncoder(&block)
	framer.SetReuseFrames()
	framer.WriteSettings()
	framer.WriteWindowUpdate(0, h2Window)
	writeFields := func(id uint32, end bool, fields ...hpack.HeaderField) {
		block.Reset()
		for _, f := range fields {
			encoder.WriteField(f)
		}
		framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
	}
	request, response, bodies, received := grpcMessage(callBody), wantBody(pathCall), map[uint32][]byte{}, 0
	for {
		if in.Buffered() == 0 {
			if _, err := out.WriteTo(c); err != nil {
				return err
			}
		}
		f, err := framer.ReadFrame()
		if err != nil {
			return err
		}
		switch f := f.(type) {
		case *http2.SettingsFrame:
			if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
				encoder.SetMaxDynamicTableSize(size)
			}
			if !f.IsAck() {
				framer.WriteSettingsAck()
			}
		case *http2.DataFrame:
			if received += int(f.Length); received > h2Window/2 {
				framer.WriteWindowUpdate(0, uint32(received))
				received = 0
			}
			if bodies[f.StreamID] = append(bodies[f.StreamID], f.Data()...); !f.StreamEnded() {
				continue
			} else if !bytes.Equal(bodies[f.StreamID], request) {
				return fmt.Errorf("call with a wrong body: %q", truncate(bodies[f.StreamID]))
			}
			delete(bodies, f.StreamID)
			writeFields(f.StreamID, false, hpack.HeaderField{Name: ":status", Value: "200"}, hpack.HeaderField{Name: "content-type", Value: "application/grpc"})
			framer.WriteData(f.StreamID, false, response)
			writeFields(f.StreamID, true, statusOK)
		}
	}
}

// statusOK is the trailer of a successful call.
var statusOK = hpack.HeaderField{Name: "grpc-status", Value: "0"}
