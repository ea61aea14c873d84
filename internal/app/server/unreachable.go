package server

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// justStarted is how long after its start a replica may need to find out that a worker does not answer. What it
// lost in that time may have been lost before.
const justStarted = 15 * time.Second

// lostFor says for how long a worker cannot be reached: the longest time that any replica knows. atLeast: it may
// be longer, because that replica had just started. 0: no replica knows.
func lostFor(r fsm.JVMRoute, members []raftnode.Member) (longest time.Duration, atLeast bool) {
	for _, m := range members {
		ms, lost := m.Report.LostFor[r]
		age := time.Duration(ms)*time.Millisecond + m.ReportAge
		if !lost || !m.Reachable || age <= longest {
			continue
		}
		running := time.UnixMilli(m.Report.Clock).Sub(m.Report.StartedAt) + m.ReportAge
		longest, atLeast = age, running-age < justStarted
	}
	return longest, atLeast
}

// lasts is lostFor in a sentence: " for 3m12s". "": no replica knows.
func lasts(r fsm.JVMRoute, members []raftnode.Member) string {
	longest, atLeast := lostFor(r, members)
	switch {
	case longest == 0:
		return ""
	case atLeast:
		return " for at least " + textfmt.Duration(longest)
	}
	return " for " + textfmt.Duration(longest)
}
