package proxy

import "time"

// rateGrace is how long a body can be slower than traffic.body_min_rate.
const rateGrace = 5 * time.Second

// bodyDeadline returns when more of the body must have arrived, for a wait that starts at start.
// The zero time means no limit.
func (x *exchange) bodyDeadline(start time.Time) (deadline time.Time) {
	b := &x.body
	if d := x.tuning.Timeouts.Body; d > 0 {
		deadline = start.Add(d)
	}
	if rate := x.tuning.BodyMinRate; rate > 0 && !b.slow {
		due := start.Add(rateGrace + time.Duration(float64(b.total)/float64(rate)*float64(time.Second)) - b.waited)
		if deadline.IsZero() || due.Before(deadline) {
			deadline = due
		}
	}
	return deadline
}

// startBodyWait starts a wait for more of the body, which times out at x.bodyWaitDeadline.
func (x *exchange) startBodyWait() {
	x.body.waitStart = time.Now()
	x.bodyWaitDeadline = x.bodyDeadline(x.body.waitStart)
}

// admitSlowUpload exempts a body from the minimum rate that it has just missed, and reports whether the wait continues.
//
// A body of unknown length can be a channel that is mostly idle, such as that of the Jenkins CLI. A slow POST attack
// looks the same but needs many requests, so only Tuning.MaxSlowUploads bodies are exempt at a time.
func (x *exchange) admitSlowUpload() bool {
	b, timeout := &x.body, x.tuning.Timeouts.Body
	if !b.chunked || b.slow || x.tuning.BodyMinRate <= 0 || timeout > 0 && time.Since(b.waitStart) >= timeout {
		return false
	}
	if x.p.slowUploads.Add(1) > int64(x.tuning.MaxSlowUploads) {
		x.p.slowUploads.Add(-1)
		return false
	}
	b.slow = true
	x.bodyWaitDeadline = x.bodyDeadline(b.waitStart)
	return true
}

// releaseSlowUpload ends the exemption, if the body has one.
func (x *exchange) releaseSlowUpload() {
	if x.body.slow {
		x.body.slow = false
		x.p.slowUploads.Add(-1)
	}
}
