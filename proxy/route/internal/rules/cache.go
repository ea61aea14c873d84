package rules

import (
	"encoding/binary"

	"github.com/quorate/quorate/fsm"
)

// Cache returns the settings of the response cache, or nil if no rule enables it for the request.
func (m *Matched) Cache() *fsm.Cache {
	if r := m.ruleForKey[keyCache]; r != nil && *r.Cache.Enabled {
		return &r.Cache
	}
	return nil
}

// CacheRule returns the name of the rule that provides Cache, which must not be nil.
func (m *Matched) CacheRule() string { return m.ruleForKey[keyCache].Name() }

// AppendIdentity appends bytes that are equal for two requests only if the same rules apply to both, with the same captures.
func (m *Matched) AppendIdentity(to []byte) []byte {
	for _, r := range m.effective {
		to = binary.AppendUvarint(to, r.id)
	}
	for _, g := range m.guards {
		to = binary.AppendUvarint(to, g.rule.id)
	}
	to = append(to, 0)
	if m.rare != nil {
		for _, v := range m.rare.values {
			to = binary.AppendUvarint(to, uint64(1+v.end-v.start))
			to = append(to, m.rare.text[v.start:v.end]...)
		}
	}
	return append(to, 0)
}
