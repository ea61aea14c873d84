package fsm

// holdMarksSchema is the schema version from which a command can have holdMarks.
const holdMarksSchema = 8

// holdMarks is the data of a drain, hold or release beyond the common fields of Command. It follows the page
// in the encoding. It cannot be a payload, because that would take the place of the page.
type holdMarks struct {
	isForZone bool   // see Command.SetForZone
	hidden    defeat // for a restore: the loss that the hold hides
}

func (m *holdMarks) write(w *writer) {
	w.array(3)
	w.bool(m.isForZone)
	w.bool(m.hidden.isRollback)
	w.int(int64(m.hidden.mode))
}

func (m *holdMarks) read(r *reader) {
	r.array(3)
	m.isForZone = r.bool()
	m.hidden.isRollback = r.bool()
	m.hidden.mode = HoldMode(r.boundedInt(int64(HoldAll)))
}
