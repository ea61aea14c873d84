package archive

import "time"

// BehindGap finds the last gap between two indexes. It returns the index of the first snapshot
// after that gap, where replay can resume, and the gap itself. If there is no gap, it returns the
// from argument as the index.
func (r *Reader) BehindGap(from, to uint64) (begin uint64, last Gap) {
	begin = from
	for _, gap := range r.missingRanges(from, to) {
		next := ^uint64(0)
		for _, c := range r.copies {
			for _, s := range c.segments {
				if s.base >= gap.To {
					next = min(next, s.base)
				}
			}
		}
		if next > begin && next <= to {
			begin, last = next, gap
		}
	}
	return begin, last
}

// missingRanges returns the ranges between two indexes that are missing from every archive.
func (r *Reader) missingRanges(from, to uint64) (list []Gap) {
	for _, c := range r.copies {
		for _, g := range describeSegments(c.segments).Gaps {
			if g.To < from || g.From > to {
				continue
			}
			last, found := g.From-1, false
			for rec, err := range r.Records(g.From, 0) { // another replica's archive may have the missing entries
				if err != nil {
					continue
				}
				found = true
				if rec.Previous > last {
					list = append(list, Gap{last + 1, rec.Previous})
				}
				last = rec.Index
				if last > g.To {
					break
				}
			}
			if !found { // the gap is followed only by a snapshot
				list = append(list, g)
			}
		}
	}
	return list
}

// maxCopyDuration is the time allowed for copying the archives of all replicas sequentially.
const maxCopyDuration = 10 * time.Second

// CompareEnds updates the result of Verify for archives that end earlier than others. If the
// missing entries span a short time, they are recorded in Verdict.Later, because the replica may
// still be writing or the archives were copied at different times. Otherwise they are recorded as a
// gap.
func (r *Reader) CompareEnds(list []Verdict) error {
	newest := uint64(0)
	for _, c := range r.copies {
		if err := c.refreshSegments(); err != nil { // so that all archives are compared at the same time
			return err
		}
		newest = max(newest, describeSegments(c.segments).Last)
	}
	for i, c := range r.copies {
		end := describeSegments(c.segments).Last
		if end == newest {
			continue
		}
		var rest Gap
		var from, to int64 // timestamps of the first and last missing entry, in Unix ms
		for rec, err := range r.Records(end+1, newest) {
			if err != nil {
				continue // Verify has already reported the corruption
			}
			if rest.From == 0 {
				rest.From, from = rec.Index, rec.Entry.Time
			}
			rest.To, to = rec.Index, rec.Entry.Time
		}
		switch {
		case rest.From == 0: // only Raft's internal entries are missing
		case to-from > maxCopyDuration.Milliseconds():
			list[i].Gaps = append(list[i].Gaps, rest)
		default:
			list[i].Later = []Gap{rest}
		}
	}
	return nil
}
