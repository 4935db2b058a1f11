package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == "-references" {
		if err := writeReferences("."); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: manual DIR VERSION DATE, or manual -references")
		os.Exit(2)
	}
	for name, text := range pages(cli.Commands(), os.Args[2], os.Args[3]) {
		if err := os.WriteFile(filepath.Join(os.Args[1], name), []byte(text), 0o644); err != nil { //nolint:gosec // everyone may read a manual
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

// pages returns the manual pages of root and its commands, by file name.
func pages(root *cobra.Command, version, date string) map[string]string {
	root.InitDefaultHelpFlag()
	root.InitDefaultCompletionCmd("manual")

	all := map[string]string{}
	write := func(cmd *cobra.Command, body func(*page)) {
		name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
		p := &page{}
		p.macro("TH", strings.ToUpper(name), "1", date, "lockstep "+version, "Lockstep")
		p.macro("SH", "NAME")
		p.text(name + " - " + cmd.Short)
		p.macro("SH", "DESCRIPTION")
		body(p)
		all[name+".1"] = p.String()
	}

	write(root, func(p *page) {
		p.command(root)
		p.macro("SH", "COMMANDS")
		for _, cmd := range listed(root) {
			p.macro("TP")
			p.macro("B", strings.ReplaceAll(cmd.CommandPath(), " ", "-")+"(1)")
			p.text(cmd.Short)
		}
	})

	for _, cmd := range listed(root) {
		write(cmd, func(p *page) {
			p.tree(cmd)
			p.macro("SH", "SEE ALSO")
			p.text("lockstep(1) has the options that all commands share.")
		})
	}
	return all
}

// listed returns the subcommands that the help of cmd lists, and its help topics.
func listed(cmd *cobra.Command) []*cobra.Command {
	var all []*cobra.Command
	for _, sub := range cmd.Commands() {
		if sub.Name() != "help" && (sub.IsAvailableCommand() || sub.IsAdditionalHelpTopicCommand()) {
			all = append(all, sub)
		}
	}
	return all
}

// hasUsage reports whether cmd does something itself, and does not only group its subcommands.
func hasUsage(cmd *cobra.Command) bool {
	takesArguments := cmd.Use != cmd.Name()
	return cmd.Runnable() && (takesArguments || !cmd.HasAvailableSubCommands())
}

// width is how wide the lines of options are. They do not follow the width of the terminal.
const width = 78

// page is a manual page in the macros of man(7).
type page struct{ strings.Builder }

// macro writes a line that begins with a macro.
func (p *page) macro(name string, args ...string) {
	p.WriteString("." + name)
	for _, arg := range args {
		p.WriteString(` "` + strings.ReplaceAll(escape(arg), `"`, `\(dq`) + `"`)
	}
	p.WriteString("\n")
}

// text writes paragraphs. Indented lines, as in tables and examples, stay as they are.
func (p *page) text(text string) {
	for i, paragraph := range strings.Split(strings.Trim(text, "\n"), "\n\n") {
		if i > 0 {
			p.macro("PP")
		}
		indented := strings.HasPrefix(paragraph, " ")
		if indented {
			p.macro("nf")
		}
		p.WriteString(escape(paragraph) + "\n")
		if indented {
			p.macro("fi")
		}
	}
}

// escape protects what has a meaning in roff: backslashes, hyphens, and dots and quotes at
// the start of a line.
func escape(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, `-`, `\-`).Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}

// tree writes the sections of cmd and of the commands below it.
func (p *page) tree(cmd *cobra.Command) {
	p.command(cmd)
	for _, sub := range listed(cmd) {
		p.macro("SH", strings.ToUpper(sub.CommandPath()))
		p.text(sub.Short + ".")
		p.tree(sub)
	}
}

// command writes how to use one command.
func (p *page) command(cmd *cobra.Command) {
	if hasUsage(cmd) {
		p.macro("PP")
		p.macro("B", useLine(cmd))
	}
	if cmd.Long != "" {
		p.macro("PP")
		p.text(cmd.Long)
	}
	if flags := flagHelp(cmd.NonInheritedFlags(), width); flags != "" {
		p.macro("PP")
		p.text(flags)
	}
	if cmd.Example != "" {
		p.macro("PP")
		p.text("Examples:\n\n" + cmd.Example)
	}
}

// useLine returns the usage line as the help shows it, where the global flags count too.
func useLine(cmd *cobra.Command) string {
	cmd.InheritedFlags() // adds them to the flags of cmd
	return cmd.UseLine()
}
