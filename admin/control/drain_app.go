package control

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// POST /api/v1/contexts/{drain|hold|release} changes an application on all workers, including those
// that register later. These commands do not name a worker, so their route is empty.

// appHoldOf returns the drain or hold on all workers that has the host of a selector as its alias, or else as one
// of its other names. It returns nil if there is none.
func appHoldOf(st *fsm.State, id appid.ID) (found *fsm.AppHold) {
	for _, h := range st.AppHolds() {
		switch {
		case h.Path != id.Path:
		case h.Alias == id.Host:
			return &h
		case id.Host != fsm.AnyName && slices.Contains(h.OtherNames(), id.Host):
			found = &h
		}
	}
	return found
}

// checkAppChange returns an error unless a change on all workers is valid, and names an application.
func checkAppChange(st *fsm.State, op fsm.Op, q *api.IntentRequest) error {
	id := q.Selector()
	switch {
	case id.Path == "":
		return api.NoContextPathError(q.Context)
	case id.Path.IsTCP() && q.Page != "":
		return api.InvalidField("page", "%s receives connections, which cannot be shown a page: omit it", id.Path)
	case len(q.Page) > fsm.MaxPage:
		return api.InvalidField("page", "the maintenance page is %d bytes long; the limit is %d bytes", len(q.Page), fsm.MaxPage)
	case op == fsm.OpRelease:
		return checkAppRelease(st, id)
	case appHoldOf(st, id) != nil || appid.Exists(st, id):
		return nil
	}
	err := unknownApplication(st, id)
	err.Hint = "For an application that has yet to register, or a path within one, first list that context in shared.applications"
	return err
}

// checkAppRelease accepts the release of an application that is not held, so that a script can repeat it. Beside a
// hold at the same path, a host that nobody lists is probably that hold's name with a typo.
func checkAppRelease(st *fsm.State, id appid.ID) error {
	held := heldAt(st, id.Path)
	switch {
	case len(endedBy(st, id)) > 0, appid.IsListed(st, id), held == nil && appid.Exists(st, id):
		return nil
	case appHoldOf(st, appid.ID{Path: id.Path}) != nil:
		return nil // the state machine refuses it, with the right advice
	}
	err := unknownApplication(st, id)
	if len(st.AppHolds()) > 0 {
		err.Hint = "`quorate status` lists the drains and holds, with the commands that release them"
	}
	return err
}

// heldAt lists the drains and holds on all workers at a path. It includes those with a final slash, which
// releases up to 0.8.0 have stored although they cover nothing.
func heldAt(st *fsm.State, path fsm.Path) (list []appid.ID) {
	for _, h := range st.AppHolds() {
		if id := (appid.ID{Host: h.Alias, Path: h.Path}); h.Path == path || appid.Canonical(st, id).Path == path {
			list = append(list, id)
		}
	}
	return list
}

// endedBy returns those of heldAt that a release of the selector ends. Each name of the application can have its own.
func endedBy(st *fsm.State, id appid.ID) []appid.ID {
	names, _ := appid.OtherNames(st, id)
	return slices.DeleteFunc(heldAt(st, id.Path), func(held appid.ID) bool {
		isOtherName := held.Host != fsm.AnyName && slices.Contains(names, held.Host)
		return id.Host != "" && held.Host != id.Host && !isOtherName
	})
}

// appCommands builds the commands for a request that checkAppChange has accepted. The first is for its own selector.
func appCommands(st *fsm.State, op fsm.Op, q *api.IntentRequest) []fsm.Command {
	id := q.Selector()
	c := fsm.Command{Op: op, Alias: id.Host, Context: id.Path}
	var further []fsm.Command
	if op == fsm.OpRelease {
		for _, held := range endedBy(st, id) {
			if held.Path != id.Path || (id.Host != "" && held.Host != id.Host) {
				further = append(further, fsm.Command{Op: op, Alias: held.Host, Context: held.Path})
			}
		}
		return append([]fsm.Command{c}, further...)
	}

	keepEarlier(q, st, &c)
	c.Page = q.Page
	old := appHoldOf(st, id)
	if old != nil { // the request may repeat a drain, or follow it with a hold
		c.Page = cmp.Or(q.Page, old.Page)
	}
	switch {
	case id.Host == "" && old != nil: // its workers can have left too long ago to tell their names from those of others
		c.Aliases = old.SparedNames()
		return []fsm.Command{c}
	case id.Host == "":
		c.Aliases = appid.NamesOfOthers(st, id.Path)
		return []fsm.Command{c}
	}
	names, _ := namesOfHold(st, id)
	for _, name := range names {
		// Before schema version 10, each name got its own hold. A hold that has remained from that time must not fall behind.
		own := appHoldOf(st, appid.ID{Host: name, Path: id.Path})
		if name != fsm.AnyName && own != nil && own.Alias == name {
			further = append(further, c)
			further[len(further)-1].Alias = name
		}
	}
	c.Aliases = names
	return append([]fsm.Command{c}, further...)
}

// namesOfHold is like appid.OtherNames. If the workers left too long ago, it returns the names of the existing hold.
func namesOfHold(st *fsm.State, id appid.ID) (own, foreign []string) {
	own, foreign = appid.OtherNames(st, id)
	if old := appHoldOf(st, id); old != nil && own == nil && foreign == nil {
		own = old.OtherNames()
	}
	return own, foreign
}

// setNames sets the host names that the drain or hold of an application covers, and those that it leaves out.
func setNames(d *api.Drain, st *fsm.State, id appid.ID) {
	if id.Host == "" {
		return
	}
	own, foreign := namesOfHold(st, id)
	d.Names = append([]string{id.Host}, slices.DeleteFunc(own, func(name string) bool { return name == fsm.AnyName })...)
	d.ForeignNames = foreign
}
