package console

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// settingsPage shows the cluster's shared settings.
type settingsPage struct {
	Index  uint64
	Groups []settingGroup
	Differ []string // replicas whose configuration file has different values
}

// settingGroup holds the settings of one section.
type settingGroup struct {
	Title string
	Keys  []settingRow
}

// settingRow is a setting whose value is abbreviated to fit the table.
type settingRow struct {
	admin.SharedKey
	Items int      // number of items, if the value is a list
	First []string // the items that are shown
}

// groupTitles maps sections to their titles. All other settings appear under "General".
var groupTitles = map[string]string{
	"shared.limits": "Limits", "shared.affinity": "Sticky sessions", "shared.rules": "Rules and static workers", "shared.workers": "Rules and static workers",
}

func (c *Console) loadSettings(q *request) (any, error) {
	all, err := c.Settings(q.At)
	if err != nil {
		return nil, err
	}
	s := &settingsPage{Index: all.Index}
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
func newSettingRow(k admin.SharedKey) settingRow {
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

// settingDialog is the dialog that edits one setting.
type settingDialog struct {
	admin.SharedKey
	Done  bool   // the setting has just been changed
	Fixed string // why the setting cannot be edited in the console
}

// maxEditableBytes is the length of the longest value that the form can edit.
const maxEditableBytes = 64 << 10

func (c *Console) loadSettingDialog(q *request) (any, error) {
	all, err := c.Settings("")
	if err != nil {
		return nil, err
	}
	name := q.URL.Query().Get("key")
	at := slices.IndexFunc(all.Keys, func(k admin.SharedKey) bool { return k.Key == name })
	if at < 0 {
		return nil, admin.InvalidRequestError{Field: "key", Err: errors.New("unknown shared setting " + name)}
	}
	s := &settingDialog{SharedKey: all.Keys[at], Done: q.URL.Query().Has("done")}
	switch {
	case !q.May("admin"):
		s.Fixed = "Changing a setting requires the admin role, but you have the " + q.Role + " role."
	case s.Secrets:
		s.Fixed = "This setting contains passwords or tokens, which the console does not display. To change it, edit the configuration file and apply it:"
	case len(s.Value) > maxEditableBytes:
		s.Fixed = "This value is too long to edit in the console. To change it, edit the configuration file and apply it:"
	}
	return s, nil
}
