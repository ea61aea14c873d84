package fsm

// commandMarksSchema is the schema version from which a command can have commandMarks.
const commandMarksSchema = 8

// commandMarks is the data of a drain, hold, release or STOP-APP beyond the common fields of Command. It follows the page
// in the encoding. It cannot be a payload, because that would take the place of the page.
type commandMarks struct {
	isForZone bool   // see Command.SetForZone
	hidden    defeat // for a restore: the loss that the hold hides

	isForOneVersion bool // see Command.SetForOneVersion
}

func (m *commandMarks) write(w *writer) {
	w.arrayWithOptional(3, m.isForOneVersion)
	w.bool(m.isForZone)
	w.bool(m.hidden.isRollback)
	w.int(int64(m.hidden.mode))
	if m.isForOneVersion {
		w.bool(true)
	}
}

func (m *commandMarks) read(r *reader) {
	more := r.arrayWithOptional(3)
	m.isForZone = r.bool()
	m.hidden.isRollback = r.bool()
	m.hidden.mode = HoldMode(r.boundedInt(int64(HoldAll)))
	if more {
		m.isForOneVersion = r.bool()
	}
}
