package proxy

import "time"

// rateGrace is how long a body can be slower than traffic.body_min_rate.
const rateGrace = 5 * time.Second

// deadline returns the time by which more of the body must arrive, for a wait that began at the
// given time. The zero time means no limit.
func (b *requestBody) deadline(start time.Time) (deadline time.Time) {
	if b.isCall && (b.slow || b.x.trip.u.servesGRPC.Load()) {
		return deadline
	}
	if d := b.x.tuning.Timeouts.Body; d > 0 {
		deadline = start.Add(d)
	}
	if rate := b.x.tuning.BodyMinRate; rate > 0 && !b.slow {
		due := start.Add(rateGrace + time.Duration(float64(b.total)/float64(rate)*float64(time.Second)) - b.waited)
		if deadline.IsZero() || due.Before(deadline) {
			deadline = due
		}
	}
	return deadline
}

// startWait starts a wait for more of the body, which times out at b.waitDeadline.
func (b *requestBody) startWait() {
	b.waitStart = time.Now()
	b.waitDeadline = b.deadline(b.waitStart)
}

// admitSlowUpload is called when a body falls below the minimum rate. It exempts the body from that
// rate if possible, and reports whether it did.
//
// A body of unknown length can be a mostly idle channel, such as that of the Jenkins CLI. A slow
// POST attack looks the same but needs many requests, so only Tuning.MaxSlowUploads bodies are
// exempt at a time. A gRPC call has no timeout either, and counts only until its worker is known to serve gRPC.
func (b *requestBody) admitSlowUpload() bool {
	x := b.x
	timeout := x.tuning.Timeouts.Body
	if b.isCall && x.trip.u.servesGRPC.Load() {
		b.waitDeadline = time.Time{}
		return true
	}
	missedOnlyMinRate := x.tuning.BodyMinRate > 0 && (timeout <= 0 || time.Since(b.waitStart) < timeout)
	mayBeSlow := b.isCall || missedOnlyMinRate
	if !b.chunked || b.slow || !mayBeSlow {
		return false
	}
	if x.p.limits.slowUploads.Add(1) > int64(x.tuning.MaxSlowUploads) {
		x.p.limits.slowUploads.Add(-1)
		return false
	}
	b.slow = true
	b.waitDeadline = b.deadline(b.waitStart)
	return true
}

// releaseSlowUpload ends the body's exemption from the minimum rate, if it has one.
func (b *requestBody) releaseSlowUpload() {
	if b.slow {
		b.slow = false
		b.x.p.limits.slowUploads.Add(-1)
	}
}
