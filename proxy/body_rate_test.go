package proxy

import (
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// A limited number of bodies of unknown length can stay below the minimum rate. All other slow bodies get 408.
func TestSlowUploadsOfUnknownLength(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const chunked = "POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n"
	start := func(t *testing.T, protocol string, timeout time.Duration) *rig {
		r := runH2(t, func(c *Config) {
			c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
			c.BodyMinRate, c.MaxSlowUploads, c.Timeouts.Body = 500, 2, timeout
		})
		if protocol == "http" {
			r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool { return respondWithName(q.body)(c, q) }))
		} else {
			r.register("w1", startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
				body, ok := c.readBody(q)
				return ok && c.writePackets(ajptest.Head(200), ajptest.Body(body), ajptest.End)
			}).worker, isAJP)
		}
		return r
	}
	for _, protocol := range []string{"http", "ajp"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			r := start(t, protocol, patience)
			h1, h2, sized := dial(t, r.addr), dialH2(t, r.addr, nil), dial(t, r.addr)
			sized.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\na")
			h1.send(chunked)
			h2.Request(1, false, "POST", "/")
			sized.read("POST").want(t, 408, "")
			testenv.Eventually(t, "both uploads are exempt", func() bool { return r.limits.slowUploads.Load() == 2 })
			r.do(chunked).want(t, 408, "")

			h1.send("1\r\nb\r\n0\r\n\r\n")
			h1.read("POST").want(t, 200, "ab")
			h2.SendData(1, true, "c")
			if a := h2.WaitResponse(1); a.Status != 200 || a.Body != "c" {
				t.Errorf("HTTP/2: %+v", a)
			}
			testenv.Eventually(t, "the exemptions are released", func() bool { return r.limits.slowUploads.Load() == 0 })
		})
		t.Run(protocol+" body timeout", func(t *testing.T) {
			t.Parallel()
			start(t, protocol, rateGrace+time.Second).do(chunked).want(t, 408, "")
		})
	}
}

func TestUploadIsExemptOnlyIfItMissedJustTheMinimumRate(t *testing.T) {
	for name, c := range map[string]struct {
		minRate int64
		timeout time.Duration
		want    bool
	}{
		"without a body timeout":  {500, 0, true},
		"before the body timeout": {500, 24 * time.Hour, true},
		"after the body timeout":  {500, time.Second, false},
		"without a minimum rate":  {0, 24 * time.Hour, false},
	} {
		tuning := &Tuning{BodyMinRate: c.minRate, MaxSlowUploads: 1}
		tuning.Timeouts.Body = c.timeout
		x := &exchange{p: new(Proxy), tuning: tuning}
		b := requestBody{x: x, chunked: true, waitStart: time.Now().Add(-rateGrace)}
		if got := b.admitSlowUpload(); got != c.want {
			t.Errorf("%s: the upload is exempt: got %t, want %t", name, got, c.want)
		}
	}
}
