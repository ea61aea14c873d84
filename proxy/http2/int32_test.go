package http2

import (
	"bytes"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

// The tests in this file use values that overflow a 32-bit int. Run them with GOARCH=386 as well.

func TestHugeHeaderLimitIsAdvertisedAsTheCap(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		for _, limit := range []int{1 << 30, math.MaxInt32, math.MaxInt} {
			var out bytes.Buffer
			New(Config{HeaderBytes: limit, Writer: &out})
			synctest.Wait()
			f, err := http2.NewFramer(nil, &out).ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			const want = 512<<20 + 3200
			if got, _ := f.(*http2.SettingsFrame).Value(http2.SettingMaxHeaderListSize); got != want {
				t.Errorf("a limit of %d is advertised as %d, want %d", limit, got, want)
			}
		}
	})
}

func TestSendCountersPass32Bits(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, streamWindow(10))
		p.sent, p.turns = math.MaxInt32, math.MaxInt32
		go reply(p.openRequest(1, true), 20)
		p.want("1 :status=200", "1 10 bytes")
		p.grantWindow(1, 10)
		p.want("1 10 bytes, end")
		if int64(p.sent) != math.MaxInt32+20 || int64(p.turns) <= math.MaxInt32 {
			t.Errorf("%d bytes in %d turns, want both counters to keep growing", p.sent, p.turns)
		}
	})
}

func TestFloodBudgetRefillsAfterYears(t *testing.T) {
	c := &Conn{floodRefilled: time.Now().AddDate(-7, 0, 0)}
	if err := c.chargeFloodBudget(); err != nil || c.floodBudget != baseFloodBudget-1 {
		t.Errorf("budget %d, error %v, want %d", c.floodBudget, err, baseFloodBudget-1)
	}
}
