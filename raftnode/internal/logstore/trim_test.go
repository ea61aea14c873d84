package logstore

import "testing"

func TestTrim(t *testing.T) {
	for name, c := range map[string]struct {
		excess         int
		snapshots      []uint64
		keepFrom, want uint64
	}{
		"to the limit":             {100, []uint64{9, 10}, 10, 8},
		"ordinary entries":         {0, []uint64{9, 10}, 10, 1},
		"to the previous snapshot": {100, []uint64{5, 10}, 10, 5},
		"only one snapshot":        {100, []uint64{10}, 10, 1},
		"some are still needed":    {100, []uint64{9, 10}, 3, 3},
		"all are still needed":     {100, []uint64{9, 10}, 0, 1},
		"never the last entry":     {400, []uint64{11, 12}, 12, 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := openTestStore(t, t.TempDir())
			logs := entries(1, 10, 1)
			for _, l := range logs {
				l.Data = make([]byte, ordinarySize+c.excess)
			}
			if err := s.StoreLogs(logs); err != nil {
				t.Fatal(err)
			}
			for _, index := range c.snapshots {
				createSnapshot(t, s.Snapshots, index, 1)
			}
			err := s.Trim(300, c.keepFrom)
			if first, last := s.Range(); err != nil || first != c.want || last != 10 {
				t.Errorf("entries %d to %d, error %v; want %d to 10", first, last, err, c.want)
			}
		})
	}
}
