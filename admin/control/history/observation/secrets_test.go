package observation

import (
	"strings"
	"testing"
)

func TestSecretsThatAnEarlierReleaseRecordedAreMasked(t *testing.T) {
	fileWith := func(secret string) string {
		text := strings.ReplaceAll("GET /h;pwd=X?a=1&sig=X on port 80: GET /h?sig=X: no response (http://auth/?jwt=X).", "X", secret)
		events := []event{{Time: 1, Op: Failing, Route: "w1", Detail: text, Brief: text}}
		first := record{Time: 1, Checkpoint: &checkpoint{Version: formatVersion, Open: events}}
		second := record{Time: 2, Events: events}
		harmless := appendLine(nil, []byte(`{"t":3,"unknown":1,"events":[{"detail":"GET /keys?design=1: key=3"}]}`))
		return string(second.appendTo(first.appendTo(nil))) + string(harmless) + "damaged " + text + "\n"
	}
	stored, want := fileWith("hush"), fileWith("*")
	wantEqual(t, "read", parseContents([]byte(stored)).events, parseContents([]byte(want)).events)
	wantEqual(t, "conditions", parseContents([]byte(stored)).stretches, parseContents([]byte(want)).stretches)
	wantEqual(t, "exported", exportFile(t, stored, nil), want)
}
