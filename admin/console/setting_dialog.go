package console

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// settingDialog is the dialog that edits one setting.
type settingDialog struct {
	api.SharedKey
	Index uint64 // the log index of the state that has this value
	Seen  string // identifies the value; see dialog_conflicts.js
	Done  string // the log index of the change, if the setting has just been changed
	Fixed string // why the setting cannot be edited in the console

	Since []api.SettingsEntry // in a conflict, the changes since the dialog was opened
}

// maxEditableBytes is the length of the longest value that the form can edit.
const maxEditableBytes = 64 << 10

func (c *Console) loadSettingDialog(q *request) (any, error) {
	all, err := c.Settings("", q.disclosure())
	if err != nil {
		return nil, err
	}
	v := q.URL.Query()
	at := slices.IndexFunc(all.Keys, func(k api.SharedKey) bool { return k.Key == v.Get("key") })
	if at < 0 {
		return nil, api.InvalidRequestError{Field: "key", Err: errors.New("unknown shared setting " + v.Get("key"))}
	}
	s := &settingDialog{SharedKey: all.Keys[at], Index: all.Index, Done: v.Get("done")}
	if s.Secrets { // equal masks can hide different secrets
		s.Seen = fmt.Sprint(s.UnchangedSince)
	} else {
		s.Seen = fmt.Sprintf("%x", sha256.Sum256([]byte(s.Value)))
	}
	switch {
	case !q.May("admin"):
		s.Fixed = "Changing a setting requires the admin role, but you have the " + q.Role + " role."
	case len(s.Value) > maxEditableBytes:
		s.Fixed = "This value is too long to edit in the console. To change it, edit the configuration file and apply it:"
	}
	if since, err := strconv.ParseUint(v.Get("since"), 10, 64); err == nil && v.Get("seen") != s.Seen {
		s.Since = c.settingsChangesAfter(since, q.disclosure())
	}
	return s, nil
}

// settingsChangesAfter returns the latest changes after a log index, with their diffs.
func (c *Console) settingsChangesAfter(index uint64, d fsm.Disclosure) []api.SettingsEntry {
	const limit = 10
	return slices.DeleteFunc(c.SettingsHistory(limit, true, d).Changes, func(e api.SettingsEntry) bool { return e.Index <= index })
}

// TakesWordList reports whether the value is either auto or a list of words, which fits on one line.
func (s *settingDialog) TakesWordList() bool { return strings.HasPrefix(s.Takes, "auto or list") }

// Example returns an item of a list, or "" for another setting.
func (s *settingDialog) Example() string { return listExamples[s.Key] }

var listExamples = map[string]string{
	"shared.applications": "- {context: /shop, health_check: {path: /shop/health}}",
	"shared.rules":        "- {path_prefix: /admin, allow_clients: [10.0.0.0/8]}",
	"shared.sites":        "- {hosts: [shop.example], balancer: shop}",
	"shared.workers":      `- {name: api-1, url: "http://10.0.0.5:9000", contexts: [/api]}`,
	"shared.zones":        "- {name: east, networks: [10.1.0.0/16]}",
}
