package proxy

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/proxy/ajp"
)

// sendBodyPacket sends one body packet if the client supplies data or ends the body within a poll
// interval. Otherwise it returns nil without sending, so that nextEvent can process anything that
// the worker has sent meanwhile.
func (k *ajpTransport) sendBodyPacket() error {
	x := k.x
	if x.body.expectsContinue() && !x.body.continueSent {
		if x.result.status != 0 {
			k.bodyWithheld = true // the client waits for 100 Continue, which cannot follow a final response
		} else {
			x.body.continueSent = true
			if x.downstream.writeContinue() != nil {
				return errClientGone
			}
		}
	}
	if size := x.tuning.upstream.AJP.packetSize(); len(k.packet) != size { // k is new, or the setting has changed
		k.packet = make([]byte, size)
	}
	most := len(k.packet) - ajp.BodyHead
	if !k.stream.Due() {
		most = min(most, k.requested)
	}
	most = min(most, 65533)
	n, err := 0, io.EOF
	if x.body.present && !k.bodyWithheld {
		if n, err = k.pollBody(k.packet[ajp.BodyHead : ajp.BodyHead+most]); err == nil && n == 0 {
			return nil
		}
	}
	switch {
	case err == errNoBytes:
		return nil
	case err != nil && err != io.EOF:
		return err
	case n == 0 && k.stream.Due():
		return errClientGone // the body is shorter than its Content-Length
	}
	over, err := k.write(ajp.PutBody(k.packet, n))
	if over != nil {
		return over
	}
	if err != nil {
		k.pollWorker() // the worker may have responded before closing
		if k.connErr == nil {
			k.connErr = err
		}
		return nil
	}
	k.stream.Sent(n)
	return nil
}

// write sends b to the worker, and checks for timeouts and client disconnects while it is blocked.
// The first result is a reason to abandon the exchange; the second is an error on the worker
// connection.
func (k *ajpTransport) write(b []byte) (over, err error) {
	k.c.SetWriteTimeout(maxPollInterval)
	defer k.c.SetWriteTimeout(k.timeout)
	for since := time.Now(); ; {
		n, err := k.c.Write(b)
		if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
		now := time.Now()
		if b = b[n:]; n > 0 {
			since = now
		}
		if over := k.checkAbort(now, since, k.timeout); over != nil {
			return over, nil
		}
	}
}

// pollBody reads the request body for at most one poll interval. If nothing arrives, it polls the
// worker and returns errNoBytes, and the next call continues the same wait.
func (k *ajpTransport) pollBody(to []byte) (int, error) {
	x := k.x
	if x.body.start < x.body.end || x.body.complete {
		return x.body.read(to)
	}
	if !x.body.polling {
		x.body.polling = true
		x.body.startWait()
	}
	n, err := x.body.read(to)
	if err != errNoBytes {
		x.body.polling = false
		x.body.waited += time.Since(x.body.waitStart)
		return n, err
	}
	k.pollWorker()
	now := time.Now()
	if err := k.checkAbort(now, now, k.timeout); err != nil {
		return 0, err
	}
	return 0, errNoBytes
}
