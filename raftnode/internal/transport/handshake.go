package transport

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
)

// Hello is the first message on every cluster connection, after the TLS handshake and before Raft
// or HTTP/2. The exchange is symmetric, so each side learns the peer's identity and whether the
// peer accepts it:
//
//	A                          B
//	Hello ──────────► ◄────────── Hello
//	verdict on B ───► ◄─── verdict on A
//	Raft or HTTP/2 if both verdicts accept; otherwise both sides close
//
// Each message is JSON, prefixed with a two-byte big-endian length.
type Hello struct {
	ID        string `json:"id"`                // replica ID
	Name      string `json:"name"`              // replica name, for display
	ClusterID string `json:"cluster,omitempty"` // empty if it belongs to no cluster
	Version   string `json:"version"`           // version of the binary
	Schema    uint16 `json:"schema"`            // newest log schema version that it supports
	Start     string `json:"start"`             // random token that identifies the process; set by the Port
	Address   string `json:"address"`           // host:port of its cluster port; the Port sets it if empty
}

const maxHello = 4096 // maximum size of a handshake message in bytes

// exchangeHellos sends the local Hello and returns the peer's. The judge callback decides whether
// to accept the peer. If both sides refuse, the peer's reason takes precedence, because the peer
// knows its own objection best.
func exchangeHellos(conn net.Conn, mine Hello, judge func(Hello) error) (Hello, error) {
	if err := writeMessage(conn, mine); err != nil {
		return Hello{}, fmt.Errorf("send hello: %w", err)
	}
	var theirs Hello
	if err := readMessage(conn, &theirs); err != nil {
		return Hello{}, fmt.Errorf("read hello: %w", err)
	}
	refusal := judge(theirs)
	if err := writeMessage(conn, verdictOf(refusal)); err != nil {
		return theirs, fmt.Errorf("send verdict: %w", err)
	}
	var answer verdict
	if err := readMessage(conn, &answer); err != nil {
		if refusal != nil {
			return theirs, refusal
		}
		return theirs, fmt.Errorf("read verdict: %w", err)
	}
	if err := answer.err(); err != nil {
		return theirs, err
	}
	return theirs, refusal
}

func writeMessage(w io.Writer, message any) error {
	body, err := json.Marshal(message)
	if err != nil {
		return err
	}
	if len(body) > maxHello {
		return fmt.Errorf("message of %d bytes: the maximum is %d", len(body), maxHello)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(body))), body...))
	return err
}

// readMessage reads exactly one message, without buffering, because the rest of the stream belongs
// to Raft or HTTP/2.
func readMessage(r io.Reader, message any) error {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint16(head[:])
	if n > maxHello {
		return fmt.Errorf("message of %d bytes: the maximum is %d", n, maxHello)
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return err
	}
	return json.Unmarshal(body, message)
}
