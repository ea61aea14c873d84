package bystander

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"
)

// unusualBehaviors returns disturbances whose messages are valid, but are abandoned, left unread or
// sent in pieces.
func unusualBehaviors() []disturbance {
	return []disturbance{
		onEachWorker("unread-forms", 7, leaveUnread(12_000)),
		onEachWorker("unread-uploads", 3, leaveUnread(2_000_000)),
		onEachWorker("many-slow-requests", 25, leaveUnread(0)),
		onEachWorker("unread-downloads", 2, pauseDownload),
		onEachWorker("abandoned-event-streams", 7, abandonEventStreams),
		onEachWorker("abandoned-uploads", 8, abandonUpload),
		onEachWorker("upload-in-single-bytes", 1, trickleUpload),
		onEachWorker("burst-of-cancellations", 10, cancelRequests),
		onEachWorker("burst-of-aborts", 10, repeatRequest(request{script: "flush;abort"})),
		onEachWorker("burst-of-early-responses", 10, repeatRequest(request{script: "echo", body: strings.Repeat("x", 70_000)})),
		onEachWorker("cancelled-requests-keep-running", 25, cancelSlowRequest),
		onEachWorker("missed-deadlines", 10, missDeadline),
	}
}

// burstLength makes ten clients exceed the 200 resets that Undertow permits on a connection.
const burstLength = 22

func leaveUnread(bodyBytes int) func(*disturber, string) {
	return func(d *disturber, worker string) {
		d.startHeld(worker, request{body: strings.Repeat("x", bodyBytes), script: "echo"})
	}
}

func pauseDownload(d *disturber, worker string) {
	x, g := d.startHeld(worker, request{script: "read" + strings.Repeat(";write 500000", 20)})
	g.open()
	await(x.responded, settleTimeout)
}

// abandonEventStreams repeats abandonEventStream, because a proxy may ration its resets.
func abandonEventStreams(d *disturber, worker string) {
	for range 6 {
		if !abandonEventStream(d, worker) {
			d.report("the broadcast on "+worker, violationf(stalled, "a write to a former subscriber blocks"))
			return
		}
	}
}

// abandonEventStream makes the application write to a subscriber who has left. Applications
// broadcast to their subscribers in turn, so a write that blocks stalls all the others.
func abandonEventStream(d *disturber, worker string) (completed bool) {
	broadcast, written := d.gates.newGate(d.ctx), d.gates.newGate(d.ctx)
	script := "read;echo;flush;" + broadcast.step + strings.Repeat(";write 100000;flush", 5) + ";" + written.step
	if d.protocol != GRPC {
		script = "header content-type text/event-stream 1;" + script
	}
	x, g := d.startHeld(worker, request{script: script})
	g.open()
	await(x.responded, d.stallTimeout)
	x.leave()
	broadcast.open()
	written.open()
	return await(written.reached, d.stallTimeout)
}

// startUpload sends all but the last bytes of a body, and returns once the application reads it.
func startUpload(d *disturber, worker string, missingBytes int) (*exchange, *io.PipeWriter) {
	body := encodeMessage(strings.Repeat("x", 30_000))
	rest, writer := io.Pipe()
	context.AfterFunc(d.ctx, func() { rest.Close() })
	first := strings.NewReader(body[:len(body)-missingBytes])
	x, g := d.startHeld(worker, request{rawBody: io.MultiReader(first, rest), script: "read;echo"})
	g.open()
	return x, writer
}

func abandonUpload(d *disturber, worker string) {
	x, rest := startUpload(d, worker, 100)
	rest.CloseWithError(io.ErrUnexpectedEOF)
	x.leave()
}

func trickleUpload(d *disturber, worker string) {
	const pieces = 50
	x, rest := startUpload(d, worker, pieces)
	d.running.Go(func() {
		defer rest.Close()
		for range pieces {
			time.Sleep(time.Millisecond) // quorate merges pieces that arrive together
			io.WriteString(rest, "x")
		}
	})
	x.settle()
}

func cancelRequests(d *disturber, worker string) {
	for range burstLength {
		x, g := d.startHeld(worker, request{script: "read;echo"})
		x.leave()
		time.AfterFunc(10*time.Millisecond, g.open) // lets the cancellation precede the response
	}
}

func repeatRequest(q request) func(*disturber, string) {
	return func(d *disturber, worker string) {
		for range burstLength {
			x, g := d.startHeld(worker, q)
			g.open()
			x.read()
			if !await(x.done, settleTimeout) {
				return // over AJP, Tomcat never ends an aborted response
			}
		}
	}
}

func cancelSlowRequest(d *disturber, worker string) {
	x, _ := d.startHeld(worker, request{script: "echo"})
	x.leave()
}

func missDeadline(d *disturber, worker string) {
	x := d.start(worker, request{script: d.gates.newGate(d.ctx).step, header: http.Header{"Grpc-Timeout": {"60m"}}})
	if d.protocol != GRPC {
		time.AfterFunc(60*time.Millisecond, x.cancel)
	}
	x.settle()
}
