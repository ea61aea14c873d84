package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// MaxFloatingIPs is the maximum number of addresses in shared.floating_ips.
const MaxFloatingIPs = 64

// A FloatingIP records which replica holds an address of shared.floating_ips.
type FloatingIP struct {
	Address    string
	Holder     string // replica name; "" if no holder has been recorded yet
	Generation int    // number of holders recorded so far
	Since      int64  // leader time at which the holder was recorded
}

// FloatingIPs returns the record of every address in shared.floating_ips, in the order of that
// setting.
func (s *State) FloatingIPs() []FloatingIP {
	var list []FloatingIP
	for _, address := range s.Settings().FloatingIPs {
		list = append(list, s.floatingIP(address))
	}
	return list
}

func (s *State) floatingIP(address string) FloatingIP {
	for _, f := range s.floatingHolders() {
		if f.Address == address {
			return f
		}
	}
	return FloatingIP{Address: address}
}

// floatingHolders returns the stored records, which exist only for addresses that have had a holder.
func (s *State) floatingHolders() []FloatingIP {
	if s.floating.value == nil {
		return nil
	}
	return *s.floating.value
}

// trimFloatingHolders deletes the records of addresses that are no longer in the settings.
func (s *State) trimFloatingHolders() {
	s.putFloatingHolders(slices.DeleteFunc(s.FloatingIPs(), func(f FloatingIP) bool { return f.Holder == "" }))
}

// putFloatingHolders stores list and takes ownership of it. An empty list deletes the record, so
// that a state without floating IP addresses has the same hash as in earlier schema versions.
func (s *State) putFloatingHolders(list []FloatingIP) {
	s.sum = s.sum.sub(s.floating.sum)
	s.floating = record[[]FloatingIP]{}
	if len(list) > 0 {
		slices.SortFunc(list, func(a, b FloatingIP) int { return cmp.Compare(a.Address, b.Address) })
		s.floating = record[[]FloatingIP]{&list, s.digest(kindFloating, "", writeFloatingHolders(list))}
	}
	s.sum = s.sum.add(s.floating.sum)
}

func writeFloatingHolders(list []FloatingIP) func(*canonical.Writer) {
	return func(w *canonical.Writer) {
		w.Array(len(list))
		for _, f := range list {
			w.Array(4)
			w.Str(f.Address)
			w.Str(f.Holder)
			w.Int(int64(f.Generation))
			w.Int(f.Since)
		}
	}
}

func readFloatingHolders(list *[]FloatingIP, r *canonical.Reader) {
	*list = canonical.ReadList(r, func() FloatingIP {
		r.Array(4)
		return FloatingIP{Address: r.Str(), Holder: r.Str(), Generation: int(r.Int()), Since: r.Int()}
	})
}
