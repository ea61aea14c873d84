package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"github.com/quorate/quorate/fsm"
)

// POST /api/v1/contexts/{drain|hold|release} changes an application on all workers, including those
// that register later. These commands do not name a worker, so their route is empty.

// checkAppChange reports whether a change to an application on all workers is valid. If not, it
// writes the error response.
func checkAppChange(w http.ResponseWriter, st *fsm.State, q *changeRequest) bool {
	switch {
	case len(q.Context) == 0 || q.Context[0] != '/':
		writeFieldError(w, http.StatusBadRequest, "bad request", "context is "+quote(q.Context)+": a context path must start with a slash", "context")
	case len(q.Page) > fsm.MaxPage:
		writeFieldError(w, http.StatusBadRequest, "bad request", "the maintenance page is "+strconv.Itoa(len(q.Page))+" bytes long; the limit is "+strconv.Itoa(fsm.MaxPage)+" bytes", "page")
	case st.Schema() < 3:
		writeError(w, http.StatusConflict, "refused", "an application cannot be drained or put on hold on all workers until every replica has been upgraded to this version of quorate")
	default:
		return true
	}
	return false
}

// appCommand builds the command for a request that checkAppChange has accepted. An omitted reason
// or page keeps its current value, because the request may repeat a drain or follow it with a hold.
func appCommand(st *fsm.State, op fsm.Op, q *changeRequest) fsm.Command {
	c := fsm.Command{Op: op, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if op == fsm.OpRelease {
		return c
	}
	apps := st.AppHolds()
	if i := slices.IndexFunc(apps, func(h fsm.AppHold) bool { return h.Path == c.Context && h.Alias == fsm.Lower(c.Alias) }); i >= 0 {
		q.Reason = cmp.Or(q.Reason, apps[i].Hold.Reason)
		q.Page = cmp.Or(q.Page, apps[i].Page)
	}
	c.Page = q.Page
	return c
}
