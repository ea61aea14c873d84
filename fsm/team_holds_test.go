package fsm

import "testing"

func TestHoldOnAllWorkersRecordsItsTeamFromSchemaVersion10(t *testing.T) {
	for _, schema := range []uint16{teamHoldSchema - 1, teamHoldSchema} {
		s := stages(t, schema)
		c := shopIntent(OpHold, "", "")
		s.MarkForTeam(&c)
		s = mustAccept(t, s, c)
		want := schema >= teamHoldSchema
		if got := s.AppHolds()[0].Hold.IsByTeam(); got != want {
			t.Errorf("schema %d: IsByTeam is %t", schema, got)
		}
		if got := s.appHoldCommands()[0].marks.isByTeam; got != want {
			t.Errorf("schema %d: the mark of a restore is %t", schema, got)
		}
		s = mustAccept(t, s, shopIntent(OpHold, "", ""))
		if s.AppHolds()[0].Hold.IsByTeam() {
			t.Errorf("schema %d: the hold that an operator has repeated is still the team's", schema)
		}
	}
}
