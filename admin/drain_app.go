package admin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// POST /api/v1/contexts/{drain|hold|release} changes an application on all workers, including those
// that register later. These commands do not name a worker, so their route is empty.

// checkAppChange returns an error if a change to an application on all workers is invalid.
func checkAppChange(q *IntentRequest) error {
	if err := checkContextPath(q.Context); err != nil {
		return err
	}
	if len(q.Page) > fsm.MaxPage {
		return invalidField("page", "the maintenance page is %d bytes long; the limit is %d bytes", len(q.Page), fsm.MaxPage)
	}
	return nil
}

func checkContextPath(path string) error {
	if !strings.HasPrefix(path, "/") {
		return invalidField("context", "context is %q: a context path must start with a slash", path)
	}
	return nil
}

// appCommand builds the command for a request that checkAppChange has accepted. An omitted
// page keeps its current value, because the request may repeat a drain or follow it with a hold.
func appCommand(st *fsm.State, op fsm.Op, q *IntentRequest) fsm.Command {
	c := fsm.Command{Op: op, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if op == fsm.OpRelease {
		return c
	}
	apps := st.AppHolds()
	if i := slices.IndexFunc(apps, func(h fsm.AppHold) bool { return h.Path == c.Context && h.Alias == fsm.Lower(c.Alias) }); i >= 0 {
		q.Page = cmp.Or(q.Page, apps[i].Page)
	}
	c.Page = q.Page
	return c
}
