//go:build check

package interop

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// A postgreSQLWriter is a connection of a pool, which keeps inserting rows. Like most pools, it
// keeps a connection on which a statement has failed, such as one to a read-only server.
type postgreSQLWriter struct {
	mu     sync.Mutex
	writes map[string][]time.Time // by the server's address
	err    error
}

const writeInterval = 200 * time.Millisecond

// startPostgreSQLWriter writes through the given host until the test ends.
func startPostgreSQLWriter(t *testing.T, host string) *postgreSQLWriter {
	w := &postgreSQLWriter{writes: map[string][]time.Time{}}
	var running sync.WaitGroup
	running.Go(func() {
		for e2ekit.SleepUnlessStopped(t.Context().Done(), writeInterval) {
			w.record("", w.writeUntilClosed(t.Context(), host))
		}
	})
	t.Cleanup(running.Wait)
	return w
}

func (w *postgreSQLWriter) record(server string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err = err; err == nil {
		w.writes[server] = append(w.writes[server], time.Now())
	}
}

// firstWrite returns when a write to the server first succeeded after the given time.
func (w *postgreSQLWriter) firstWrite(server string, after time.Time) (time.Time, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range w.writes[server] {
		if at.After(after) {
			return at, true
		}
	}
	return time.Time{}, false
}

func (w *postgreSQLWriter) lastError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// writeUntilClosed speaks version 3 of PostgreSQL's protocol, without authentication.
func (w *postgreSQLWriter) writeUntilClosed(ctx context.Context, host string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", host+":5432")
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	responses := bufio.NewReader(conn)
	exchange := func(kind, body string) (map[byte][]byte, error) {
		message := binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body)))
		if _, err := conn.Write(append(message, body...)); err != nil {
			return nil, err
		}
		return readUntilReady(responses)
	}
	if _, err := exchange("", "\x00\x03\x00\x00user\x00app\x00database\x00postgres\x00\x00"); err != nil {
		return err
	}
	for {
		messages, err := exchange("Q", "INSERT INTO writes DEFAULT VALUES RETURNING host(inet_server_addr())\x00")
		if err != nil {
			return err
		}
		if failure, hasFailed := messages['E']; hasFailed {
			w.record("", fmt.Errorf("%q", failure))
		} else {
			w.record(string(messages['D'][6:]), nil) // after the number of columns and the length of the first
		}
		time.Sleep(writeInterval)
	}
}

// readUntilReady reads messages up to ReadyForQuery, and returns the last body of each type.
func readUntilReady(r io.Reader) (map[byte][]byte, error) {
	messages := map[byte][]byte{}
	for messages['Z'] == nil {
		var header [5]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return nil, err
		}
		body := make([]byte, binary.BigEndian.Uint32(header[1:])-4)
		if _, err := io.ReadFull(r, body); err != nil {
			return nil, err
		}
		messages[header[0]] = body
	}
	return messages, nil
}
