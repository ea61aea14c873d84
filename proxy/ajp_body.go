package proxy

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/proxy/ajp"
)

// feed sends one body packet, as soon as there is a byte of the body or the body ends. While the
// client is silent it looks at the worker. errNoBytes is no failure then: it gives next the time to
// read what the worker says.
func (k *ajpExchange) feed() error {
	x := k.x
	if x.expects() && !x.informed {
		if x.status != 0 {
			k.refused = true // the answer has begun, and the client was never told to send the body
		} else {
			x.informed = true
			if x.inform100() != nil {
				return errGone
			}
		}
	}
	most := len(k.out) - ajp.BodyHead
	if !k.stream.Due() {
		most = min(most, k.wanted)
	}
	most = min(most, 65533)
	n, err := 0, io.EOF
	if x.body.present && !k.refused {
		if n, err = k.fill(k.out[ajp.BodyHead : ajp.BodyHead+most]); err == nil && n == 0 {
			return nil
		}
	}
	switch {
	case err == errNoBytes:
		return nil
	case err != nil && err != io.EOF:
		return err
	case n == 0 && k.stream.Due():
		return errGone // less came than Content-Length says
	}
	over, err := k.write(ajp.PutBody(k.out, n))
	if over != nil {
		return over
	}
	if err != nil {
		k.look() // the worker may have said why
		if k.lost == nil {
			k.lost = err
		}
		return nil
	}
	k.stream.Sent(n)
	return nil
}

// write sends b. While the worker takes nothing it looks whether the client has left, as read does.
// over ends the exchange, err is one of the connection.
func (k *ajpExchange) write(b []byte) (over, err error) {
	k.c.SetWriteTimeout(sliceMost)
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
		if over := k.outOfTime(now, since, k.timeout); over != nil {
			return over, nil
		}
	}
}

// fill reads from the client for one slice of time, then looks at the worker. The next call
// continues a read that is still open.
func (k *ajpExchange) fill(to []byte) (int, error) {
	x := k.x
	if x.body.start < x.body.end || x.body.whole {
		return x.readBody(to)
	}
	if !x.sliced {
		x.sliced = true
		x.startBodyWait()
	}
	n, err := x.readBody(to)
	if err != errNoBytes {
		x.sliced = false
		x.body.waited += time.Since(x.body.waitStart)
		return n, err
	}
	k.look()
	now := time.Now()
	if err := k.outOfTime(now, now, k.timeout); err != nil {
		return 0, err
	}
	return 0, errNoBytes
}
