package cmdutil

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/spf13/cobra"
)

// A suggested command must reach the same cluster as the command that has printed it. Many suggestions are part
// of a message from a replica, which does not know how the operator connects. The output streams therefore add
// the connection flags to every suggestion, which must have one of these forms:
//
//	Run `quorate release w1` first.    in backticks, on one line
//	To release: quorate release w1     the rest of a line, after a colon, "; see" or an indentation
//	Run quorate init on one replica.   only a command's name, after "run", "with" or "("
//
// An operator's own text can have the same forms, and must not change. Within a message, put it in double quotes
// with %q. Write other data, such as the history and the settings, to textfmt.Unedited.

// ConnectionFlags select a cluster and authenticate to it. None has a token or a key as its value.
var ConnectionFlags = []string{"addr", "token-file", "ca-file", "cert-file", "key-file", "key-password-file"}

// perReplicaCommands are suggested for a replica that need not be the queried one, so the operator has to
// fill in the address.
var perReplicaCommands = []string{"quorate reload", "quorate doctor"}

const (
	doubleQuoted = `"(?:[^"\\\n]|\\.)*"`
	quotation    = `\B"(?:[^"\\]|\\.)*"` // starts a word, and can be wrapped
	shellWord    = `(?:'[^']*'|` + doubleQuoted + `|\\.|[^\s'"\\` + "`" + `])+`
)

var (
	shellWords = regexp.MustCompile(shellWord)

	// suggestion also matches quoted text, such as an operator's reason, so that a command in it stays unchanged.
	suggestion = regexp.MustCompile(`(?m)` + quotation +
		"|(?:`|: |; see |^ +)(?P<line>quorate(?: " + shellWord + `)+)` +
		`|(?:\b[Rr]un |\bwith |\()(?P<name>quorate(?: [a-z-]+){1,2})`)

	// urlCredentials matches the user name and password in each URL of --addr.
	urlCredentials = regexp.MustCompile(`[^/,]*@`)
)

// A Connection holds the connection flags of the operator's command line. It omits the environment variables,
// which a pasted command inherits.
type Connection struct {
	root  *cobra.Command
	flags []connectionFlag
}

type connectionFlag struct{ name, value string }

// ConnectionOf returns the connection flags that cmd has been given.
func ConnectionOf(cmd *cobra.Command) Connection {
	c := Connection{root: cmd.Root()}
	if !connectsToReplica(cmd) {
		return c
	}
	for _, name := range ConnectionFlags {
		if !cmd.Flags().Changed(name) {
			continue
		}
		value := cmd.Flag(name).Value.String()
		if name == "addr" {
			value = urlCredentials.ReplaceAllString(value, "")
		}
		c.flags = append(c.flags, connectionFlag{"--" + name, value})
	}
	return c
}

func connectsToReplica(cmd *cobra.Command) bool { return cmd.Flags().Lookup("addr") != nil }

// Words returns the flags as arguments.
func (c Connection) Words() (words []string) {
	for _, f := range c.flags {
		words = append(words, f.name, f.value)
	}
	return words
}

// AddToSuggestions adds the flags to each command that the text suggests.
func (c Connection) AddToSuggestions(text string) string {
	if c.flags == nil || !strings.Contains(text, "quorate ") {
		return text
	}
	return suggestion.ReplaceAllStringFunc(text, func(match string) string {
		groups := suggestion.FindStringSubmatch(match)
		line := groups[suggestion.SubexpIndex("line")]
		name := groups[suggestion.SubexpIndex("name")]
		switch {
		case line != "":
			return strings.TrimSuffix(match, line) + c.addToLine(shellWords.FindAllString(line, -1))
		case name != "":
			words := strings.Fields(name)
			_, length := c.find(words)
			return strings.TrimSuffix(match, name) + c.insert(words, length)
		}
		return match
	})
}

// addToLine adds the flags to each command of a line, before any "--". The words are quoted for a shell.
func (c Connection) addToLine(words []string) string {
	if at := slices.Index(words, "&&"); at >= 0 {
		return c.addToLine(words[:at]) + " && " + c.addToLine(words[at+1:])
	}
	if at := slices.Index(words, "--"); at >= 0 {
		return c.insert(words, at)
	}
	return c.insert(words, len(words))
}

// insert joins the words of a command, with the flags at the given position. It does not change a command that
// needs no replica, or that has a connection of its own.
func (c Connection) insert(words []string, at int) string {
	cmd, _ := c.find(words)
	hasConnection := slices.ContainsFunc(ConnectionFlags, func(name string) bool { return slices.Contains(words[:at], "--"+name) })
	if !connectsToReplica(cmd) || hasConnection {
		return strings.Join(words, " ")
	}
	var flags []string
	for _, f := range c.flags {
		if f.name == "--addr" && slices.Contains(perReplicaCommands, cmd.CommandPath()) {
			f.value = "HOST:PORT"
		}
		flags = append(flags, f.name, textfmt.Word(f.value))
	}
	return strings.Join(slices.Concat(words[:at], flags, words[at:]), " ")
}

// find returns the command with which the words start, or else the root, and the number of words in its name.
func (c Connection) find(words []string) (cmd *cobra.Command, length int) {
	cmd = c.root
	candidates := []*cobra.Command{c.root}
	for _, word := range words {
		at := slices.IndexFunc(candidates, func(candidate *cobra.Command) bool { return candidate.Name() == word })
		if at < 0 {
			break
		}
		cmd = candidates[at]
		candidates = cmd.Commands()
		length++
	}
	return cmd, length
}

// AddsConnection reports whether w would add connection flags to the text.
func AddsConnection(w io.Writer, text string) bool {
	s, isStream := w.(*textfmt.Stream)
	return isStream && s.Edit != nil && s.Edit(text) != text
}
