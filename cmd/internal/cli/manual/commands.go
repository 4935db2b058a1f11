package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

const referenceIntroduction = `# Command-line reference

<!-- Generated from the help texts by "make generate". Do not edit. -->

This page has the same text as ` + "`lockstep help COMMAND`" + `. See also [how to connect](../monitoring.md#command-line-and-web-ui) and [Exit codes](exit-codes.md).
`

// referenceWidth is the column at which the reference wraps the descriptions of flags.
const referenceWidth = 100

// commandsPage returns the command-line reference as one Markdown page.
func commandsPage(root *cobra.Command) string {
	var b strings.Builder
	b.WriteString(referenceIntroduction)

	// The index has the groups of 'lockstep help all'.
	var commands []*cobra.Command
	for _, group := range root.Groups() {
		fmt.Fprintf(&b, "\n| %s | |\n|---|---|\n", strings.TrimSuffix(group.Title, ":"))
		for _, cmd := range listed(root) {
			if cmd.GroupID == group.ID {
				fmt.Fprintf(&b, "| [`%s`](#lockstep-%[1]s) | %s |\n", cmd.Name(), cmd.Short)
				commands = append(commands, cmd)
			}
		}
	}

	fmt.Fprintf(&b, "\n## Common flags\n\n```text\n%s```\n", flagHelp(root.PersistentFlags(), referenceWidth))
	for _, cmd := range commands {
		writeSection(&b, "##", cmd)
	}
	return b.String()
}

// flagHelp describes some flags as the command's own help does.
func flagHelp(flags *pflag.FlagSet, columns int) string {
	term.ShortenSwitches(flags)
	return flags.FlagUsagesWrapped(columns)
}

// writeSection writes the help of cmd under a heading, and then that of its subcommands.
func writeSection(b *strings.Builder, heading string, cmd *cobra.Command) {
	fmt.Fprintf(b, "\n%s %s\n\n%s.\n", heading, cmd.CommandPath(), cmd.Short)

	var parts []string
	if hasUsage(cmd) {
		parts = append(parts, "Usage: "+useLine(cmd))
	}
	if cmd.Long != "" {
		parts = append(parts, cmd.Long)
	}
	if flags := flagHelp(cmd.NonInheritedFlags(), referenceWidth); flags != "" {
		parts = append(parts, "Flags:\n"+strings.TrimRight(flags, "\n"))
	}
	if cmd.Example != "" {
		parts = append(parts, "Examples:\n"+cmd.Example)
	}
	if len(parts) > 0 {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", strings.Join(parts, "\n\n"))
	}

	for _, sub := range listed(cmd) {
		writeSection(b, heading+"#", sub)
	}
}
