package admin

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/quorate/quorate/fsm"
)

// Operators can drain, hold and release an application on all workers at once, also on those that register
// later: POST /api/v1/contexts/{drain|hold|release}. No worker is named there, so the route of these changes is "".

// allows says whether the wish for an application on all workers can be fulfilled. If not, it has sent the refusal.
func allows(w http.ResponseWriter, st *fsm.State, q *wish) bool {
	switch {
	case len(q.Context) == 0 || q.Context[0] != '/':
		refuseField(w, http.StatusBadRequest, "bad request", "context is "+quote(q.Context)+": a context path must start with a slash", "context")
	case len(q.Page) > fsm.MaxPage:
		refuseField(w, http.StatusBadRequest, "bad request", "the maintenance page is "+strconv.Itoa(len(q.Page))+" bytes long; the limit is "+strconv.Itoa(fsm.MaxPage)+" bytes", "page")
	case st.Schema() < 3:
		refuse(w, http.StatusConflict, "refused", "an application cannot be drained or put on hold on all workers until every replica has been upgraded to this version of quorate")
	default:
		return true
	}
	return false
}

// wishForAll makes the command of a wish that allows has let pass. What the wish does not say stays as it was: it
// may be the same again, or a hold at the end of a drain.
func wishForAll(st *fsm.State, op fsm.Op, q *wish) fsm.Command {
	c := fsm.Command{Op: op, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if op == fsm.OpRelease {
		return c
	}
	apps := st.AppHolds()
	if i := slices.IndexFunc(apps, func(h fsm.AppHold) bool { return h.Path == c.Context && h.Alias == fsm.Lower(c.Alias) }); i >= 0 {
		if q.Reason == "" {
			q.Reason = apps[i].Hold.Reason
		}
		if q.Page == "" {
			q.Page = apps[i].Page
		}
	}
	c.Page = q.Page
	return c
}
