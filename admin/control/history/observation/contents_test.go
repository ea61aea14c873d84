package observation

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
)

func TestInvalidRecordWithAValidChecksumIsDamage(t *testing.T) {
	for _, texts := range [][]string{
		{`{"t":5000,"checkpoint":{"version":2}}`},
		{`{"t":5000}`, `{"t":4000}`},
		{`{"t":5000,"events":7}`},
		{`{}`},
	} {
		var content []byte
		for _, text := range texts {
			content = appendLine(content, []byte(text))
		}
		wantEqual(t, string(content), parseContents(content), &contents{isDamaged: true})
	}
}

func TestEventsBeforeTheFirstCheckpointHaveItsReplica(t *testing.T) {
	content := appendLine(nil, []byte(`{"t":1000,"events":[{"t":1000,"op":"START"}]}`))
	content = appendLine(content, []byte(`{"t":2000,"checkpoint":{"version":1,"replica":"lb1"}}`))
	want := []api.Event{{Op: Start, Time: time.Unix(1, 0).UTC(), Replica: "lb1", Position: -1}}
	wantEqual(t, "events", parseContents(content).events, want)
}
