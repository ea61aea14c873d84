package proxy

import (
	"errors"
	"io"
	"math"
	"os"
	"time"

	"github.com/quorate/quorate/proxy/ajp"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// ajpExchange is an exchange with a worker by AJP/1.3. It writes the head of the worker's answer as
// one of HTTP/1.1, so the rest of the package sees no difference. AJP alternates strictly between
// request and answer, so one goroutine does both.
type ajpExchange struct {
	waiting
	stream  ajp.Stream
	request ajp.Forward
	in      []byte // what the worker sent
	at, n   int    // of in: taken, filled
	out     []byte // a body packet
	wanted  int    // how much of the body the worker asks for, at most
	begun   bool   // some of the answer has come; that the worker asks for the body is no answer
	lost    error  // the connection has ended; it is reported after what came before
	refused bool   // the client's body will not come, although the worker asks for it
	here    here
}

// headRoom stays free in front of the first bytes of an answer. The head can be written there, and
// goes to the client together with them.
const headRoom = 512

// pingMost is the longest time that a worker has to answer CPING.
const pingMost = 3 * time.Second

var (
	errPing    = errors.New("CPING: the response is not AJP")
	errNoPong  = errors.New("CPING: timed out waiting for CPONG")
	errNoBytes = errors.New("no request body data received yet")
)

// takeAJPExchange returns one that is ready for an exchange on c.
func (p *Proxy) takeAJPExchange(x *exchange, u *upstream, c *upConn) *ajpExchange {
	k := p.ajpExchanges.Get().(*ajpExchange)
	k.waiting = waiting{x: x, u: u, c: c, timeout: x.matched.ResponseTimeout(u.timeout)}
	k.at, k.n, k.wanted, k.begun, k.lost, k.refused = 0, 0, 0, false, nil, false
	return k
}

func (p *Proxy) newAJPExchange() *ajpExchange {
	size := p.c.Upstream.AJP.packet()
	return &ajpExchange{in: make([]byte, headRoom+max(2*size, bufferSize)), out: make([]byte, size)}
}

// giveAJPExchange puts it back. Nothing may point to its buffers any more.
func (p *Proxy) giveAJPExchange(k *ajpExchange) {
	if x := k.x; x.sliced { // a read of the client's body is still open, and writes into them
		x.down.interrupt()
		x.down.resume()
		x.sliced = false
	}
	k.waiting, k.lost = waiting{}, nil
	if most := headRoom + max(2*len(k.out), bufferSize); len(k.in) > most {
		k.in = make([]byte, most)
	}
	p.ajpExchanges.Put(k)
}

// sendAJP is send for a worker that speaks AJP.
func (p *Proxy) sendAJP(x *exchange, d *route.Decision, t *target, u *upstream, c *upConn) *failure {
	k := p.takeAJPExchange(x, u, c)
	defer p.giveAJPExchange(k)
	out, err := p.appendForward(x, x.out[:0], d, k)
	x.out = out
	if err != nil {
		x.release(true, -1) // nothing was written
		p.log.Info("request too large for ajp", "request", x.id, "worker", t.node.Route, "error", err.Error())
		return x.fails(failure{kind: failedLimit, err: err})
	}
	c.SetWriteTimeout(k.timeout)
	if after := p.c.Upstream.AJP.CPingAfterIdle; c.Exchanges == 0 || c.Rested > after || after <= 0 || c.Doubtful && !p.repeatable(x, d) {
		if f := k.ping(d); f != nil {
			x.release(false, 0)
			return f
		}
	}
	if f := k.await(); f != nil {
		x.release(false, 0)
		return f
	}
	c.Private = c.Private || x.resp.Login
	t.health.Answered()
	t.hour.Answered(class(x.resp.Status), d.Session)
	x.moved = x.moved || d.Changed
	reusable := p.relay(x, &k.waiting, k)
	t.answers.Add(1)
	x.ended = x.now()
	t.duration.Add(int64(x.ended.Sub(k.began)))
	t.node.Denies(x.resp.Status == 403 && k.stream.Refuses())
	x.release(reusable && k.stream.Reusable() && k.at == k.n && !k.refused, -1)
	return x.withdrawn()
}

// ping sends CPING and waits for the answer. A worker that answers late is overloaded, not dead, so
// it is not marked as unreachable. A session waits for its own worker as long as for an answer. Any
// other request tries one more connection, however many are idle, and then another worker.
func (k *ajpExchange) ping(d *route.Decision) *failure {
	x, c := k.x, k.c
	limit := shorter(milliseconds(k.u.config.Ping), pingMost)
	fresh := c.Exchanges == 0
	own := fresh && x.wanted != "" && x.wanted == d.Node.Route
	if own {
		limit = k.timeout
	}
	k.began = time.Now()
	x.arm(c, k.began, k.began.Add(limit))
	_, n, err := c.WriteRead([]byte(ajp.Ping), k.in)
	for {
		k.n += n
		if got := string(k.in[:min(k.n, len(ajp.Pong))]); k.n > len(ajp.Pong) || got != ajp.Pong[:len(got)] {
			return k.unsent(errPing)
		}
		now := time.Now()
		switch {
		case k.n == len(ajp.Pong):
			k.n = 0
			return nil
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			return k.unsent(err)
		}
		switch err := k.outOfTime(now, k.began, limit); {
		case err == errSilent && own:
			return x.fails(failure{kind: failedLate, err: errNoPong})
		case err == errSilent:
			first := x.late != k.u
			x.late = k.u
			return x.fails(failure{kind: failedDial, dial: health.Broken, untouched: true, unsent: first, err: errNoPong})
		case err == errLost:
			return k.unsent(err)
		case err != nil:
			return k.unanswered(err)
		}
		x.arm(c, now, k.began.Add(limit))
		n, err = c.Read(k.in[k.n:])
	}
}

// await sends the request and waits for the head of its answer, which is then in x.resp. A failure
// says that there is none; then the caller closes the connection.
func (k *ajpExchange) await() *failure {
	x, c, b := k.x, k.c, &k.x.body
	x.upN = 0
	k.began = time.Now()
	first := 0
	if k.stream.Due() {
		first = min(b.end-b.start, len(k.out)-ajp.BodyHead)
		if first > 0 {
			x.out = ajp.AppendBody(x.out, x.in[b.start:b.start+first])
		}
	}
	if k.stream.Due() && first == 0 { // the next bytes come from the client
		if c.Stale() {
			return k.unsent(wire.ErrStale)
		}
		if wrote, err := c.Write(x.out); err != nil {
			if wrote == 0 {
				return k.unsent(err)
			}
			return k.early(err, false)
		}
	} else {
		var wrote, n int
		var err error
		for now := k.began; ; now = time.Now() {
			x.arm(c, now, k.began.Add(k.timeout))
			wrote, n, err = c.WriteRead(x.out, k.in[headRoom:])
			if wrote > 0 || err != os.ErrDeadlineExceeded || x.p.isCut() || now.Sub(k.began) > k.timeout {
				break
			}
		}
		if f := k.written(wrote, n, err); f != nil {
			return f
		}
		k.at, k.n = headRoom, headRoom+n
		if first > 0 {
			b.start, b.taken = b.start+first, true
			k.stream.Sent(first)
		}
		if err != nil { // the worker was silent for the first slice of the wait
			if err := k.outOfTime(time.Now(), k.began, k.timeout); err != nil {
				return k.failed(err)
			}
		}
	}
	return k.answer()
}

// answer waits until the head of a final answer is there.
func (k *ajpExchange) answer() *failure {
	x := k.x
	for {
		event, head, status, err := k.next()
		if err != nil {
			return k.failed(err)
		}
		if x.firstByte < 0 {
			x.firstByte = time.Since(k.began)
		}
		if event != ajp.Headers {
			continue
		}
		if err := k.parse(head, status); err != nil {
			return x.fails(failure{kind: failedAnswer, err: err})
		}
		if status >= 200 {
			k.head = x.upN
			return k.follow()
		}
		if now := time.Now(); now.Sub(k.began) >= sliceLeast { // see waiting.answer
			if err := k.outOfTime(now, now, k.timeout); err != nil {
				return k.failed(err)
			}
		}
		if status != 100 { // quorate sends 100 itself
			if err := x.down.inform(&x.resp, x.up); err != nil {
				return x.fails(failure{kind: failedGone, err: err})
			}
		}
	}
}

// follow is the follow of waiting. Another packet always comes, if only the last one.
func (k *ajpExchange) follow() *failure {
	if k.at < k.n || k.lost != nil || k.stream.Owes() || k.x.uploading() {
		return nil
	}
	k.makeRoom()
	n, err := k.readSoon(k.in[k.n:])
	k.n += n
	if err != nil {
		return k.early(err, !k.x.body.present)
	}
	return nil
}

// failed says what an error means that came while the head of the answer was awaited.
func (k *ajpExchange) failed(err error) *failure {
	switch err {
	case errBodyLarge, errBodyLate, errBodyBad, errTrailers:
		return k.x.fails(failure{kind: failedBody, err: err})
	case errGone, errSilent, errLate:
		return k.unanswered(err)
	}
	if k.heard() || err == errCut {
		return k.x.fails(failure{kind: failedAnswer, err: err})
	}
	return k.early(err, !k.x.body.present)
}

// heard says whether some of the answer has come, if only a part of its first packet.
func (k *ajpExchange) heard() bool { return k.begun || k.at < k.n }

// parse writes the head of the worker's answer as one of HTTP/1.1, and reads it by the rules for
// HTTP/1.1.
func (k *ajpExchange) parse(payload []byte, status int) error {
	x := k.x
	head := append(x.up[:0], "HTTP/1.1 "...)
	head = http1.AppendUint(head, uint64(status))
	head = append(append(append(head, ' '), http1.StatusText(status)...), "\r\n"...)
	head, err := ajp.AppendFields(head, payload)
	if err != nil {
		return err
	}
	head = append(head, "\r\n"...)
	x.up, x.upN = head[:cap(head)], len(head)
	x.resp.Reset()
	x.resp.Head = x.method == "HEAD"
	n, bad := x.resp.Parse(head, http1.Limits{Header: k.u.headBytes})
	switch {
	case bad != nil:
		return bad
	case n != len(head):
		return errHead
	}
	return nil
}

// next returns the next event of the answer. Until then it sends the parts of the body that the
// worker asks for.
func (k *ajpExchange) next() (ajp.Event, []byte, int, error) {
	for {
		event, piece, n, took, err := k.stream.Next(k.in[k.at:k.n])
		k.at += took
		switch {
		case err != nil:
			k.begun = true
			return event, nil, 0, err
		case event == ajp.Ask:
			k.wanted = n
			continue
		case event != ajp.More:
			k.begun = true
			return event, piece, n, nil
		case k.lost != nil:
			return event, nil, 0, k.lost
		}
		if k.x.status != 0 { // the client gets what came so far
			if err := k.x.down.write(nil, true); err != nil {
				return event, nil, 0, clientError{err}
			}
		}
		if k.stream.Owes() {
			err = k.feed()
		} else {
			err = k.read()
		}
		if err != nil {
			return event, nil, 0, err
		}
	}
}

// read waits for bytes of the worker. While there are none it looks whether the client has left.
func (k *ajpExchange) read() error {
	x, since := k.x, time.Now()
	k.makeRoom()
	for now := since; ; now = time.Now() {
		if x.eventStreamMustClose() {
			return errStreamClosed
		}
		x.arm(k.c, now, since.Add(k.timeout))
		n, err := k.c.Read(k.in[k.n:])
		switch {
		case n > 0:
			k.n += n
			return nil
		case err == io.EOF && k.heard():
			return errShort
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
		if err := k.outOfTime(time.Now(), since, k.timeout); err != nil {
			return err
		}
	}
}

// makeRoom makes room for at least one byte behind what is there, and for the whole packet that has
// begun. A worker may send larger packets than configured.
func (k *ajpExchange) makeRoom() {
	rest := k.in[k.at:k.n]
	need := k.stream.Need(rest)
	if len(rest) > 0 && k.at+max(need, len(rest)+1) <= len(k.in) {
		return
	}
	if need > len(k.in) {
		grown := make([]byte, need)
		k.at, k.n = 0, copy(grown, rest)
		k.in = grown
		return
	}
	k.at, k.n = 0, copy(k.in, rest)
}

// look reads what the worker has sent, without waiting.
func (k *ajpExchange) look() {
	if k.lost != nil || !k.c.Stale() {
		return
	}
	k.makeRoom()
	if k.n == len(k.in) {
		return
	}
	k.c.SetReadDeadline(time.Now().Add(sliceLeast)) // there is something, if only the end
	n, err := k.c.Read(k.in[k.n:])
	k.n += n
	switch {
	case n > 0 || errors.Is(err, os.ErrDeadlineExceeded):
	case err == io.EOF:
		k.lost = errShort
	default:
		k.lost = err
	}
}

// clientError is an error of the client's connection.
type clientError struct{ error }

// relayPackets relays the body of the answer in x.resp. length is how long it must be, -1 if that
// is not known. none: the client gets no body. What comes beyond the length is dropped.
func (p *Proxy) relayPackets(x *exchange, k *ajpExchange, length int64, none bool) bool {
	left, dropped := length, 0
	switch {
	case none:
		left = 0
	case length < 0:
		left = math.MaxInt64
	}
	for dropped <= restMost {
		event, piece, _, err := k.next()
		if gone, ok := err.(clientError); ok {
			return p.broken(x, "client", gone.error)
		}
		if err != nil && left == 0 {
			break // only the last packet is missing, and the client needs none
		}
		if err != nil {
			return p.broken(x, k.closerOf(err), err)
		}
		switch event {
		case ajp.Data:
			from := k.at - len(piece)
			n := int(min(left, int64(len(piece))))
			left -= int64(n)
			x.sent += int64(n)
			if err := k.pass(from, from+n, length >= 0); err != nil {
				return p.broken(x, "client", err)
			}
			if n < len(piece) {
				dropped += len(piece) - n
				if !none {
					p.tooLong(x, k.u)
				}
			}
		case ajp.End:
			if length >= 0 && left != 0 {
				return p.broken(x, "worker", errShort)
			}
			if err := x.down.end(nil); err != nil {
				return p.broken(x, "client", err)
			}
			return true
		}
	}
	if err := x.down.end(nil); err != nil {
		return p.broken(x, "client", err)
	}
	return false
}

// passAtOnce is the size from which on bytes are sent at once, and not collected first.
const passAtOnce = 8 << 10

// pass sends the client a piece of the answer, which is in k.in. Pieces that came together are sent
// together, but x.out must not grow, and packets may be larger than it.
func (k *ajpExchange) pass(from, to int, known bool) error {
	x, piece := k.x, k.in[from:to]
	if known && len(piece) > passAtOnce {
		if waits := len(x.out); x.down == &x.h1 && waits <= from {
			piece = k.in[from-waits : to]
			copy(piece, x.out)
			x.out = x.out[:0]
		} else if err := x.down.write(nil, true); err != nil {
			return err
		}
		return x.down.write(piece, false)
	}
	for len(piece) > passAtOnce {
		if err := x.down.write(piece[:passAtOnce], true); err != nil {
			return err
		}
		piece = piece[passAtOnce:]
	}
	return x.down.write(piece, len(x.out) > passAtOnce)
}

// closerOf says who broke the answer off.
func (k *ajpExchange) closerOf(err error) string {
	switch err {
	case errBodyLarge, errBodyLate, errBodyBad, errTrailers:
		return "client"
	}
	return closerOf(err)
}
