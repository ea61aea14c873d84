package sites

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestRecordBeliefsRecordsOnlyALastingDifference(t *testing.T) {
	for wrongFor, want := range map[time.Duration]string{9 * time.Second: "right", 11 * time.Second: "wrong"} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			record, err := history.Create(dir, history.About{Replicas: 3, For: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			RecordBeliefs(t.Context(), record, time.Second, func() []Belief {
				if time.Since(began) < wrongFor {
					return []Belief{{Believed: "right", Stored: "wrong"}}
				}
				return []Belief{{Believed: "right", Stored: "right"}}
			})
			err = record.Close()
			if err != nil {
				t.Fatal(err)
			}
		})
		_, operations, err := history.Read(dir)
		if err != nil || len(operations) != 1 || operations[0].Saw != want {
			t.Errorf("wrong for %s: recorded %+v, %v, want one operation that saw %q", wrongFor, operations, err, want)
		}
	}
}
