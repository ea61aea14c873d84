package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// settingsPage shows the cluster's shared settings.
type settingsPage struct {
	Index  uint64
	Groups []settingGroup
	Latest *api.SettingsEntry // the change that can be undone; nil if there is none
	Differ []string           // replicas whose configuration file has different values
}

// settingGroup holds the settings of one section.
type settingGroup struct {
	Title string
	Keys  []settingRow
}

// settingRow is a setting whose value is abbreviated to fit the table.
type settingRow struct {
	api.SharedKey
	Items int      // number of items, if the value is a list
	First []string // the items that are shown
}

// groupTitles maps sections to their titles. All other settings appear under "General".
var groupTitles = map[string]string{
	"shared.limits": "Limits", "shared.affinity": "Sticky sessions", "shared.rules": "Rules and static workers", "shared.workers": "Rules and static workers",
}

func (c *Console) loadSettings(q *request) (any, error) {
	all, err := c.Settings(q.At, q.disclosure())
	if err != nil {
		return nil, err
	}
	s := &settingsPage{Index: all.Index}
	if q.At == "" {
		s.Latest = c.latestSettingsChange()
	}
	differ := map[string]bool{}
	for _, k := range all.Keys {
		title := "General"
		for section, t := range groupTitles {
			if k.Key == section || strings.HasPrefix(k.Key, section+".") {
				title = t
			}
		}
		at := slices.IndexFunc(s.Groups, func(g settingGroup) bool { return g.Title == title })
		if at < 0 {
			at = len(s.Groups)
			s.Groups = append(s.Groups, settingGroup{Title: title})
		}
		s.Groups[at].Keys = append(s.Groups[at].Keys, newSettingRow(k))
		for name := range k.Files {
			differ[name] = true
		}
	}
	s.Differ = slices.SortedFunc(maps.Keys(differ), textfmt.Natural)
	return s, nil
}

// newSettingRow abbreviates list values, because there can be thousands of rules.
func newSettingRow(k api.SharedKey) settingRow {
	const limit, width = 20, 300
	x := settingRow{SharedKey: k}
	if !k.List {
		return x
	}
	x.Items = strings.Count(k.Value, "\n")
	for line := range strings.Lines(k.Value) {
		if len(x.First) == limit {
			break
		}
		if line = strings.TrimPrefix(strings.TrimSpace(line), "- "); len(line) > width {
			line = strings.ToValidUTF8(line[:width], "") + "…"
		}
		x.First = append(x.First, line)
	}
	return x
}
