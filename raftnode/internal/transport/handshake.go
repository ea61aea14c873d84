package transport

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
)

// Hello is the first message on every connection of the cluster port, after TLS and before Raft or
// HTTP. Both sides do the same, so each learns who the other one is and whether it is accepted:
//
//	one                        other
//	hello ───────────────────► ◄─────────────────── hello
//	verdict on the other ────► ◄──── verdict on the one
//	Raft or HTTP/2 if both verdicts accept, otherwise both close
//
// A message is JSON after two bytes of length, big endian.
type Hello struct {
	ID        string `json:"id"`                // replica id
	Name      string `json:"name"`              // for people
	ClusterID string `json:"cluster,omitempty"` // "" while it belongs to none
	Version   string `json:"version"`           // of the program
	Schema    uint16 `json:"schema"`            // newest version of entries it can apply
	Start     string `json:"start"`             // random, made when the process started; the Port sets it
	Address   string `json:"address"`           // host:port of its cluster port; the Port sets it if empty
}

const maxHello = 4096 // bytes of one message

// greet sends this replica's hello and returns the other side's. judge may refuse that one. If both
// sides refuse, the other side's reason is returned, because that side knows it best.
func greet(conn net.Conn, mine Hello, judge func(Hello) error) (Hello, error) {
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

// readMessage reads one message and not a byte more, because what follows is for another reader.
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
