package fsm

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

func (m *commandMarks) write(w *writer) {
	optional := 0 // the optional elements are written up to the last one that is set
	switch {
	case m.isByTeam:
		optional = 3
	case m.idle != 0:
		optional = 2
	case m.isForOneVersion:
		optional = 1
	}
	w.array(3 + optional)
	w.bool(m.isForZone)
	w.bool(m.hidden.isRollback)
	w.int(int64(m.hidden.mode))
	if optional > 0 {
		w.bool(m.isForOneVersion)
	}
	if optional > 1 {
		w.int(m.idle)
	}
	if optional > 2 {
		w.bool(m.isByTeam)
	}
}

func (m *commandMarks) read(r *reader) {
	optional := r.arrayWithUpTo(3, 3)
	m.isForZone = r.bool()
	m.hidden.isRollback = r.bool()
	m.hidden.mode = HoldMode(r.boundedInt(int64(HoldAll)))
	if optional > 0 {
		m.isForOneVersion = r.bool()
	}
	if optional > 1 {
		m.idle = r.int()
	}
	if optional > 2 {
		m.isByTeam = r.bool()
	}
}
