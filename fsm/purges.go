package fsm

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// Purges are part of the state, and not only entries of the log, because a replica that catches up
// from a snapshot never sees the entries that the snapshot covers.

const (
	// MaxRecentPurges is the number of purges that the state keeps.
	MaxRecentPurges = 256
	// MaxPurgeHost is the maximum length of Purge.Host, in bytes.
	MaxPurgeHost = 255
	// MaxPurgePrefix is the maximum length of Purge.Prefix, in bytes.
	MaxPurgePrefix = 2048
)

// A Purge invalidates the responses that were cached before it, if their decoded path starts with
// Prefix, and if Host is their host or another host name of their application.
type Purge struct {
	Host   string // in the form of CanonicalHost; "" means every host
	Prefix string // a decoded path, which starts with "/" and can contain any byte
}

// String returns the host and the percent-encoded prefix, such as "shop.example/sale%20items".
func (p Purge) String() string { return p.Host + p.EncodedPrefix() }

// EncodedPrefix returns the prefix as printable ASCII, in a form that decodes to the same path.
func (p Purge) EncodedPrefix() string {
	const hexDigits = "0123456789ABCDEF"
	var text []byte
	for _, b := range []byte(p.Prefix) {
		if b <= ' ' || b >= 0x7f || strings.IndexByte(`"#%;<>?\`, b) >= 0 {
			text = append(text, '%', hexDigits[b>>4], hexDigits[b&15])
		} else {
			text = append(text, b)
		}
	}
	return string(text)
}

var purgeFields = fieldTable[Purge]{
	newField("host", func(p *Purge) *string { return &p.Host }, hostCodec, "", checkPurgeHost),
	newField("prefix", func(p *Purge) *string { return &p.Prefix }, pathCodec, "", checkPurgePrefix),
}

func checkPurgeHost(host string) string {
	switch {
	case len(host) > MaxPurgeHost:
		return "Host field too big"
	case host != CanonicalHost(host) || !isInfoSafe(host) || strings.ContainsAny(host, " /*"):
		return "Host field has bad value"
	}
	return ""
}

func checkPurgePrefix(prefix string) string {
	switch {
	case len(prefix) > MaxPurgePrefix:
		return "Prefix field too big"
	case !strings.HasPrefix(prefix, "/"):
		return "Prefix field has bad value"
	}
	return ""
}

// A PurgeLog holds the latest purges. They are numbered from 1. A cached response that is older
// than a purge which is no longer in Recent must count as purged.
type PurgeLog struct {
	Count  uint64  // the number of all purges so far
	Recent []Purge // at most MaxRecentPurges, oldest first; the last has the number Count
}

// Purges returns the purge log, in constant time and without allocation. The caller must not modify it.
func (s *State) Purges() PurgeLog {
	if s.purges.value == nil {
		return PurgeLog{}
	}
	return *s.purges.value
}

// with returns a copy of l that ends with p.
func (l PurgeLog) with(p Purge) PurgeLog {
	kept := l.Recent[max(0, len(l.Recent)+1-MaxRecentPurges):]
	return PurgeLog{Count: l.Count + 1, Recent: slices.Concat(kept, []Purge{p})}
}

// putPurges replaces the purge log. An empty log has no record, so that it adds nothing to the hash.
func (s *State) putPurges(l PurgeLog) {
	s.sum = s.sum.sub(s.purges.sum)
	s.purges = record[PurgeLog]{}
	if l.Count > 0 {
		s.purges = record[PurgeLog]{&l, s.digest(kindPurges, "", l.write)}
	}
	s.sum = s.sum.add(s.purges.sum)
}

func (l PurgeLog) withPseudonyms(n Names) PurgeLog {
	l.Recent = mapSlice(l.Recent, func(p Purge) Purge { return purgeFields.withPseudonyms(&p, n) })
	return l
}

func (l *PurgeLog) write(w *canonical.Writer) {
	w.Array(2)
	w.Int(int64(l.Count))
	listCodec(purgeFields).write(w, l.Recent)
}

func (l *PurgeLog) read(r *canonical.Reader) {
	r.Array(2)
	l.Count = uint64(r.Int())
	l.Recent = listCodec(purgeFields).read(r)
}

// readPurges stores the purge log of a snapshot. It rejects a log whose numbers are inconsistent,
// because the caches compute indexes from them.
func (s *State) readPurges(value []byte) error {
	var l PurgeLog
	err := canonical.DecodeExactly(value, l.read)
	if err != nil {
		return err
	}
	if l.Count == 0 || uint64(len(l.Recent)) != min(l.Count, MaxRecentPurges) {
		return canonical.ErrNotCanonical
	}
	s.putPurges(l)
	return nil
}
