package server

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func TestRelatedNodes(t *testing.T) {
	state := newestState(t)
	for _, w := range []config.Worker{
		{Name: "a-same-name", URL: "http://10.0.0.2:80"},
		{Name: "b-same-address", URL: "http://[2001:db8::1]:80"},
		{Name: "c-other-cookie", URL: "http://10.0.0.3:80", SessionCookie: "OTHER"},
		{Name: "d-unrelated", URL: "http://[2001:db8::1]:81", SessionCookie: "ROUTEID"},
	} {
		w.Contexts, w.Load = []string{"/"}, 100
		state = mustApply(t, state, registrationCommands(w, nil)...)
	}
	var got []fsm.JVMRoute
	for _, n := range relatedNodes(state, config.Worker{Name: "a-same-name", URL: "http://[2001:db8::1]:80", SessionCookie: "ROUTEID"}) {
		got = append(got, n.Route)
	}
	if want := []fsm.JVMRoute{"a-same-name", "b-same-address", "c-other-cookie"}; !slices.Equal(got, want) {
		t.Errorf("related nodes %v, want %v", got, want)
	}
}
