package fsm

import "github.com/quorate/quorate/fsm/internal/canonical"

// commandMarksSchema is the schema version from which a command can have commandMarks.
const commandMarksSchema = 8

// commandMarks is the data of a drain, hold, release or STOP-APP beyond the common fields of Command. It follows the page
// in the encoding. It cannot be a payload, because that would take the place of the page.
type commandMarks struct {
	isForZone bool   // see Command.SetForZone
	hidden    defeat // for a restore: the loss that the hold hides

	isForOneVersion bool // see Command.SetForOneVersion

	idle int64 // see Command.SetIdle

	isByTeam bool // see State.MarkForTeam
}

func (m *commandMarks) write(w *canonical.Writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case m.isByTeam:
		optional = 3
	case m.idle != 0:
		optional = 2
	case m.isForOneVersion:
		optional = 1
	}
	w.Array(3 + optional)
	w.Bool(m.isForZone)
	w.Bool(m.hidden.isRollback)
	w.Int(int64(m.hidden.mode))
	if optional > 0 {
		w.Bool(m.isForOneVersion)
	}
	if optional > 1 {
		w.Int(m.idle)
	}
	if optional > 2 {
		w.Bool(m.isByTeam)
	}
}

func (m *commandMarks) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(3, 3)
	m.isForZone = r.Bool()
	m.hidden.isRollback = r.Bool()
	m.hidden.mode = HoldMode(r.BoundedInt(int64(HoldAll)))
	if optional > 0 {
		m.isForOneVersion = r.Bool()
	}
	if optional > 1 {
		m.idle = r.Int()
	}
	if optional > 2 {
		m.isByTeam = r.Bool()
	}
}
