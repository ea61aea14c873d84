package autotls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
)

// DefaultDirectory is the directory of Let's Encrypt.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

// A task is one attempt to advance one record.
type task struct {
	*round
	record fsm.ACMERecord
	step   func(*task, context.Context) error

	// lifetime limits the writes to the Raft log. Unlike the step's context it has no deadline, so a
	// slow CA cannot keep a result from being stored.
	lifetime     context.Context
	lastRevision atomic.Int64 // the highest revision that the task has read or is writing
	lastIndex    uint64       // of the entry of the last write

	client    *acme.Client
	transport *caTransport
	resumed   bool // an earlier attempt has created the order

	// published is done once the task's TXT value is visible, or the attempt needs none. See awaitSibling.
	published     context.Context
	markPublished context.CancelFunc
	sibling       *task // the task of the same round whose challenge has the same DNS name, or nil
}

func (r *round) newTask(record fsm.ACMERecord, step func(*task, context.Context) error) *task {
	t := &task{round: r, record: record, step: step}
	t.lastRevision.Store(int64(record.Revision))
	t.published, t.markPublished = context.WithCancel(context.Background())
	return t
}

// save stores the record. The event, if any, is added to the history.
func (t *task) save(event string) error {
	t.lastRevision.Store(int64(t.record.Revision + 1))
	result, index, err := t.cfg.Propose(t.lifetime, t.record.WriteCommand(event))
	if err == nil && result.Code != fsm.OK {
		err = fmt.Errorf("%w: %s", errOutdated, result.Mess)
	}
	if err != nil {
		return logError{err}
	}
	t.record.Revision++
	t.lastIndex = index
	return nil
}

// run makes the attempt, and then cleans up after it.
func (t *task) run(ctx context.Context) error {
	if err := t.attempt(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	return t.deleteLeftoverTXT(ctx)
}

// attempt calls the step with a client for the CA. If it fails, attempt stores the error and the backoff.
func (t *task) attempt(ctx context.Context) error {
	defer t.markPublished()
	roots, err := t.cfg.RootCAs()
	t.lifetime, t.transport = ctx, newCATransport(roots)
	defer t.transport.base.CloseIdleConnections()
	t.client = &acme.Client{Directory: cmp.Or(t.settings.Directory, DefaultDirectory), HTTPClient: t.transport.client(), UserAgent: t.cfg.UserAgent}
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, t.timing.attempt+t.maxDNSWait())
		defer cancel()
		err = t.step(t, limited)
	}
	if err == nil || ctx.Err() != nil || errors.As(err, new(logError)) {
		return err
	}
	if err := t.recordFailure(err); err != nil {
		return err
	}
	return t.replaceLostAccount(ctx, err)
}

func (t *task) recordFailure(cause error) error {
	r, now := &t.record, time.Now()
	r.Failures++
	r.FailingSince = cmp.Or(r.FailingSince, now.UnixMilli())
	limit := maxBackoff
	if errors.As(cause, new(validationError)) {
		limit = validationBackoffLimit(time.UnixMilli(r.FailingSince), ParseLeaf(*r), now)
	}
	wait := max(backoff(r.Failures, limit), t.transport.remainingWait())
	r.RetryAt, r.Error = now.Add(wait).UnixMilli(), describeError(cause)
	if err := t.save("attempt failed"); err != nil {
		return err
	}
	t.cfg.Log.Warn("ACME attempt failed", "host", cmp.Or(r.Host, "(account)"), "error", r.Error, "failures", r.Failures, "retry_in", wait.Round(time.Second))
	return nil
}

// directory returns the CA's directory. If the server is working but responds with something else,
// the error points to the setting.
func (t *task) directory(ctx context.Context) (acme.Directory, error) {
	directory, err := t.client.GetDirectory(ctx)
	if err == nil || ctx.Err() != nil {
		return directory, err
	}
	isTransportError := t.transport.refusal != nil || errors.As(err, new(*url.Error))
	if !isTransportError {
		err = fmt.Errorf("%s returned no ACME directory, so check shared.acme.directory: %s", t.client.Directory, describeError(err))
	}
	return directory, err
}
