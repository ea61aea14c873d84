package sharedsettings

import (
	"strings"

	"github.com/quorate/quorate/fsm"
)

// KeepSecrets replaces each line of a configuration that is a masked list item of Describe with the
// item that the state has. Items that differ only in their secrets keep their order. If the text has
// more or fewer of them than the state, it is unknown which are meant, so they stay masked, and
// applying the text is refused.
func KeepSecrets(text []byte, now *fsm.State) []byte {
	items := itemsByMask(now.Settings())
	lines := strings.Split(string(text), "\n")
	places := map[string][]int{}
	for i, line := range lines {
		item := strings.TrimSpace(line)
		places[item] = append(places[item], i)
	}
	for masked, plain := range items {
		if len(places[masked]) != len(plain) {
			continue
		}
		for k, i := range places[masked] {
			lines[i] = strings.Replace(lines[i], masked, plain[k], 1)
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// itemsByMask returns the lines of the list items, by their masked form.
func itemsByMask(settings *fsm.Settings) map[string][]string {
	items := map[string][]string{}
	hidden := ToConfig(settings.Redacted()).Keys()
	for i, key := range ToConfig(settings).Keys() {
		if !key.List || key.Value == hidden[i].Value {
			continue
		}
		masked := strings.Split(hidden[i].Value, "\n")
		for k, plain := range strings.Split(strings.TrimSuffix(key.Value, "\n"), "\n") {
			items[masked[k]] = append(items[masked[k]], plain)
		}
	}
	return items
}
