package query

import (
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
)

// Settings implements GET /api/v1/settings. The argument is a log index or a time; empty
// means now.
func (s *Service) Settings(at string, d fsm.Disclosure) (api.SharedKeys, error) {
	if at != "" {
		t, err := s.stateAt("at", at)
		if err != nil {
			return api.SharedKeys{}, err
		}
		return api.SharedKeys{Index: t.Index, Keys: sharedsettings.Describe(t.State, d)}, nil
	}
	now := s.Replica.State()
	out := api.SharedKeys{Index: now.Index, Keys: s.settingsCache.Get(now.State, d)}
	for i, k := range out.Keys {
		if k.Secrets {
			out.Keys[i].UnchangedSince = s.RecentSettings.UnchangedSince(k.Key, now)
		}
	}
	for _, m := range s.Replica.Members() {
		differ := m.Report.Shared
		if m.Self {
			differ = s.SharedKeyDrift()
		}
		for i := range out.Keys {
			if what, ok := differ[out.Keys[i].Key]; ok {
				if out.Keys[i].Files == nil {
					out.Keys[i].Files = map[string]string{}
				}
				out.Keys[i].Files[m.Name] = what
			}
		}
	}
	return out, nil
}
