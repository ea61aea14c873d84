package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// helpTemplate starts every help page with the command's summary, which cobra omits if there is a description.
const helpTemplate = `{{.Short}}.

{{with .Long}}{{.}}

{{end}}{{.UsageString}}`

// cobraFlagSections is the part of cobra's usage template that formatFlagSections replaces.
const cobraFlagSections = `{{if .HasAvailableLocalFlags}}

Flags:
{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}{{if .HasAvailableInheritedFlags}}

Global Flags:
{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}{{end}}`

// cobra's template functions are global, so concurrent commands must not register them.
func init() { cobra.AddTemplateFunc("flagSections", formatFlagSections) }

// completionExamples show how to load each shell's completion script, for the current session and
// permanently.
var completionExamples = map[string]string{
	"bash":       "  source <(quorate completion bash)\n  quorate completion bash > /etc/bash_completion.d/quorate",
	"zsh":        "  source <(quorate completion zsh)\n  quorate completion zsh > \"${fpath[1]}/_quorate\"",
	"fish":       "  quorate completion fish | source\n  quorate completion fish > ~/.config/fish/completions/quorate.fish",
	"powershell": "  quorate completion powershell | Out-String | Invoke-Expression\n  quorate completion powershell >> $PROFILE",
}

// setUpHelp sets the layout of the help pages, and describes cobra's built-in commands in the same style as the others.
func setUpHelp(root *cobra.Command) {
	root.SetHelpTemplate(helpTemplate)
	root.SetUsageTemplate(strings.NewReplacer(cobraFlagSections, "{{flagSections .}}",
		"for more information about a command", "for details about a command").Replace(root.UsageTemplate()))
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "help":
			c.Short, c.Long = "Show help for a command", ""
			c.Example = "  quorate help drain\n  quorate help replay log"
		case "completion":
			c.Short = "Generate a completion script for bash, zsh, fish or PowerShell"
			c.Long = ""
			c.Example = completionExamples["bash"]
			for _, shell := range c.Commands() {
				shell.Short = "Generate the completion script for " + shell.Name()
				shell.Long = ""
				shell.Example = completionExamples[shell.Name()]
				if shell.Name() == "bash" {
					shell.Long = "The script requires the bash-completion package."
				}
			}
		}
	}
}
