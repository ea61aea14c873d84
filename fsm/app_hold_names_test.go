package fsm

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

func TestHoldStoresItsOtherNamesFromSchema10(t *testing.T) {
	hold := Command{Op: OpHold, Origin: FromOperator, Alias: "a.example", Context: "/", Aliases: []string{"www.a.example", AnyName}}
	for schema, want := range map[uint16][]string{9: nil, 10: {AnyName, "www.a.example"}} {
		held := mustAccept(t, raisedState(t, schema), hold)
		var w canonical.Writer
		var decoded []AppHold
		writeApps(held.AppHolds())(&w)
		if err := canonical.DecodeExactly(w.Buffer, func(r *canonical.Reader) { readApps(&decoded, r) }); err != nil {
			t.Fatal(err)
		}
		restored := restoreFrom(t, raisedState(t, schema), held)
		for name, list := range map[string][]AppHold{"applied": held.AppHolds(), "decoded": decoded, "restored": restored.AppHolds()} {
			if got := list[0].OtherNames(); !slices.Equal(got, want) {
				t.Errorf("schema %d, %s: %q, want %q", schema, name, got, want)
			}
		}
	}
	hold.Aliases = []string{""}
	if _, result := Preview(raisedState(t, 10), hold); result.Code == OK {
		t.Error("an empty name was accepted")
	}
}

func TestHoldWithoutAHostStoresItsSparedNamesFromSchema11(t *testing.T) {
	hold := Command{Op: OpHold, Origin: FromOperator, Context: "/cart", Aliases: []string{"b.example", AnyName}}
	for schema, want := range map[uint16][]string{10: nil, 11: {AnyName, "b.example"}} {
		held := mustAccept(t, raisedState(t, schema), hold)
		restored := restoreFrom(t, raisedState(t, schema), held)
		for name, h := range map[string]AppHold{"applied": held.AppHolds()[0], "restored": restored.AppHolds()[0]} {
			if !slices.Equal(h.SparedNames(), want) || h.OtherNames() != nil {
				t.Errorf("schema %d, %s: spares %q and covers %q, want %q and none", schema, name, h.SparedNames(), h.OtherNames(), want)
			}
		}
	}
}
