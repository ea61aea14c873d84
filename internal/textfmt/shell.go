package textfmt

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// CommandLine is a command that is printed for the reader to copy into a POSIX shell. Every such command is built
// with this type, because worker names, paths and reasons can contain any character. The methods return a copy.
type CommandLine struct {
	name, operands, flags []string
	separate              bool
}

// Command starts a command line with the program, its subcommands and any fixed options.
func Command(name ...string) CommandLine { return CommandLine{name: name} }

// Operands adds positional arguments. If one starts with a hyphen, they are all printed last, after "--".
func (c CommandLine) Operands(values ...string) CommandLine {
	c.operands = slices.Concat(c.operands, values)
	c.separate = c.separate || slices.ContainsFunc(values, func(v string) bool { return strings.HasPrefix(v, "-") })
	return c
}

// Separated always prints "--" before the operands. Use it when an operand could be mistaken for a
// subcommand.
func (c CommandLine) Separated() CommandLine {
	c.separate = true
	return c
}

// Flag adds a flag with its value. An empty value adds nothing.
func (c CommandLine) Flag(name, value string) CommandLine {
	if value != "" {
		c.flags = slices.Concat(c.flags, []string{name, value})
	}
	return c
}

// Switch adds a flag that takes no value. If the on argument is false, it adds nothing.
func (c CommandLine) Switch(name string, on bool) CommandLine {
	if on {
		c.flags = slices.Concat(c.flags, []string{name})
	}
	return c
}

// Parts splits the command line into the text before the flags, the flags, and the text after them,
// so that a form can edit the flags. Concatenating the three parts gives the whole command line.
func (c CommandLine) Parts() (before, flags, after string) {
	join := func(words []string) (line string) {
		for _, w := range words {
			line += " " + Word(w)
		}
		return line
	}
	before = Word(c.name[0])
	if before == c.name[0] && strings.Contains(before, "=") { // quote it, or a shell would read it as a variable assignment
		before = "'" + before + "'"
	}
	before += join(c.name[1:])
	if c.separate {
		return before, join(c.flags), " --" + join(c.operands)
	}
	return before + join(c.operands), join(c.flags), ""
}

func (c CommandLine) String() string {
	before, flags, after := c.Parts()
	return before + flags + after
}

// MoveCommand returns the command that renames a file or directory on this host. On Windows, it is for
// the Command Prompt, which needs double quotes. A Windows path cannot contain that character.
func MoveCommand(from, to string) string {
	if runtime.GOOS == "windows" {
		return `move "` + from + `" "` + to + `"`
	}
	return Command("mv").Operands(from, to).String()
}

// MkdirCommand returns the command that creates a directory and its parents on this host.
func MkdirCommand(dir string) string {
	if runtime.GOOS == "windows" {
		return `mkdir "` + dir + `"`
	}
	return Command("mkdir", "-p").Operands(dir).String()
}

// KillCommand returns the command that kills a process on this host.
func KillCommand(pid int) string {
	if runtime.GOOS == "windows" {
		return fmt.Sprint("taskkill /f /pid ", pid)
	}
	return fmt.Sprint("kill -9 ", pid)
}

// Word quotes one argument so that a shell passes it on unchanged. Characters that a Stream would replace with an
// escape sequence are produced by printf, so the result is still correct after it has been printed.
func Word(s string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@%+=:,./-"
	if s != "" && s[0] != '=' && strings.Trim(s, safe) == "" { // zsh expands a leading =
		return s
	}
	var b strings.Builder
	b.WriteByte('\'')
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == '\'':
			b.WriteString(`'\''`)
		case r == '\n' || (unicode.IsPrint(r) && r != utf8.RuneError): // keep a newline literal, because $(printf ...) would strip it
			b.WriteRune(r)
		default:
			b.WriteString(`'"$(printf '`)
			for i := range size {
				fmt.Fprintf(&b, `\%03o`, s[i])
			}
			b.WriteString(`')"'`)
		}
		s = s[size:]
	}
	b.WriteByte('\'')
	return b.String()
}
