package problem

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
)

// Names holds what a problem concerns, for the placeholders in the commands of its advice. A placeholder
// remains if its value is empty.
type Names struct {
	Replica string // REPLICA
	Worker  string // WORKER
	Context string // PATH, and the path of URL
	Alias   string // HOST, and the host of URL

	// Application replaces Context as PATH. It selects one site, so that commands leave the others alone.
	Application string
	// Qualifier is the balancer that the `quorate rollout` commands select, or "".
	Qualifier string

	// HeldWorker and HeldContext identify the drain or hold that `quorate release` would end.
	HeldWorker, HeldContext string
}

// Fill replaces the placeholders in the commands of advice, which is in Markdown, and quotes the values
// for a shell.
func (n Names) Fill(advice string) string {
	parts := strings.Split(advice, "`")
	for i := 1; i < len(parts); i += 2 {
		filled := n.fillCommand(strings.Fields(parts[i]))
		if filled != "" && !strings.Contains(filled, "`") { // a backtick would end the code span
			parts[i] = filled
		}
	}
	return strings.Join(parts, "`")
}

// fillCommand returns a command with its placeholders replaced, or "" if none has a value. In a command with
// placeholders, only the last word can be a flag without a value.
func (n Names) fillCommand(words []string) string {
	if slices.Equal(words, []string{"quorate", "release", "WORKER"}) && n.HeldWorker != "" {
		return textfmt.Command("quorate", "release").Operands(n.HeldWorker).Flag("--context", n.HeldContext).String()
	}
	values := map[string]string{"REPLICA": n.Replica, "WORKER": n.Worker, "PATH": cmp.Or(n.Application, n.Context), "HOST": n.Alias, "URL": n.url()}
	if !slices.ContainsFunc(words, func(word string) bool { return values[word] != "" }) {
		return ""
	}
	firstArgument := slices.IndexFunc(words, func(word string) bool {
		_, isPlaceholder := values[word]
		return isPlaceholder || strings.HasPrefix(word, "--")
	})
	command, flag := textfmt.Command(words[:firstArgument]...), ""
	for _, word := range words[firstArgument:] {
		switch value := cmp.Or(values[word], word); {
		case flag != "":
			command, flag = command.Flag(flag, value), ""
		case strings.HasPrefix(word, "--"):
			flag = word
		default:
			command = command.Operands(value)
		}
	}
	if slices.Contains(words[:firstArgument], "rollout") {
		command = command.Flag("--balancer", n.Qualifier)
	}
	return strings.Join(textfmt.NonEmpty(command.String(), flag), " ")
}

// url returns the application's URL for `quorate why`, or only its path if no exact host name is known.
func (n Names) url() string {
	u := url.URL{Path: n.Context}
	hasExactHost := n.Alias != "" && !strings.HasPrefix(n.Alias, "*")
	if n.Context != "" && hasExactHost {
		u.Scheme, u.Host = "http", n.Alias
	}
	return u.String()
}
