package archive

import "time"

// BehindGap returns where the history goes on with a state behind its last gap between two indexes, and that
// gap. Without one it returns from.
func (r *Reader) BehindGap(from, to uint64) (begin uint64, last Gap) {
	begin = from
	for _, gap := range r.missing(from, to) {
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

// missing returns the entries between two indexes that no copy has.
func (r *Reader) missing(from, to uint64) (list []Gap) {
	for _, c := range r.copies {
		for _, g := range describe(c.segments).Gaps {
			if g.To < from || g.From > to {
				continue
			}
			last, found := g.From-1, false
			for rec, err := range r.Records(g.From, 0) { // another copy may have them
				if err != nil {
					continue
				}
				if found = true; rec.Previous > last {
					list = append(list, Gap{last + 1, rec.Previous})
				}
				if last = rec.Index; last > g.To {
					break
				}
			}
			if !found { // there is only a state behind the gap
				list = append(list, g)
			}
		}
	}
	return list
}

// copying is how long it may take to copy the archives of all replicas, one after the other.
const copying = 10 * time.Second

// CompareEnds completes what Verify returned: some copies end earlier than others. Their replicas lack the
// rest, or still write, or the copies were made one after the other.
func (r *Reader) CompareEnds(list []Verdict) error {
	newest := uint64(0)
	for _, c := range r.copies {
		if err := c.refresh(); err != nil { // all at the same moment
			return err
		}
		newest = max(newest, describe(c.segments).Last)
	}
	for i, c := range r.copies {
		end := describe(c.segments).Last
		if end == newest {
			continue
		}
		var rest Gap
		var from, to int64 // leader time, Unix ms
		for rec, err := range r.Records(end+1, newest) {
			if err != nil {
				continue // Verify says where it is
			}
			if rest.From == 0 {
				rest.From, from = rec.Index, rec.Entry.Time
			}
			rest.To, to = rec.Index, rec.Entry.Time
		}
		switch {
		case rest.From == 0: // raft's own entries
		case to-from > copying.Milliseconds():
			list[i].Gaps = append(list[i].Gaps, rest)
		default:
			list[i].Later = []Gap{rest}
		}
	}
	return nil
}
