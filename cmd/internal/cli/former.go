package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// formerNames maps the commands of earlier releases to the present ones. An entry includes the subcommands.
// Only a name that the command reference of 0.6.0 or a later release shows must stay; make compat checks that.
func formerNames() map[string]string {
	return map[string]string{
		"attachment":             "volume attachment",
		"audit":                  "security audit",
		"backup inspect":         "state inspect",
		"backup restore":         "state restore",
		"backup save":            "state save",
		"drills":                 "history drills",
		"events":                 "history events",
		"failovers":              "history failovers",
		"freeze":                 "cluster freeze",
		"log-level":              "node log-level",
		"member":                 "node member",
		"operator autopilot":     "node autopilot",
		"peers add":              "node add",
		"peers demote":           "node demote",
		"peers list":             "node list",
		"peers promote":          "node promote",
		"peers remove":           "node remove",
		"peers restartable":      "node restartable",
		"peers transfer":         "node transfer",
		"policy":                 "security policy",
		"promise":                "rpo",
		"quorum":                 "node quorum",
		"quota":                  "volume quota",
		"recover":                "state recover",
		"run":                    "history runs",
		"servers follow":         "instances recover",
		"servers list":           "instances list",
		"service":                "node member",
		"site":                   "cluster site",
		"snapshot create":        "volume snapshot create",
		"snapshot delete":        "volume snapshot delete",
		"snapshot inspect":       "state inspect",
		"snapshot list":          "volume snapshot list",
		"snapshot restore":       "state restore",
		"snapshot save":          "state save",
		"thaw":                   "cluster thaw",
		"tls":                    "security tls",
		"token":                  "security token",
		"type":                   "volume type",
		"verification":           "cluster verification",
		"volume deleted restore": "volume undelete",
	}
}

// addFormerNames adds a hidden alias for each of [formerNames]. Cobra's own aliases would appear in the
// help, and cannot have another parent.
func addFormerNames(root *cobra.Command) {
	names := formerNames()
	for _, former := range slices.Sorted(maps.Keys(names)) {
		current := root
		for name := range strings.FieldsSeq(names[former]) {
			current = childNamed(current, name)
		}

		path := strings.Fields(former)
		parent := formerParent(root, path[:len(path)-1])
		alias := aliasOf(current, path[len(path)-1])
		alias.Hidden = true
		parent.AddCommand(alias)
		if parent.Hidden {
			parent.Long += "\n  lockstep " + names[former]
		}
	}
}

// formerParent returns the command at a path. It adds one that no longer exists.
func formerParent(root *cobra.Command, path []string) *cobra.Command {
	parent := root
	for _, name := range path {
		child := childNamed(parent, name)
		if child == nil {
			child = term.Parent(name, "")
			child.Long = "These commands are now called:"
			child.Hidden = true
			parent.AddCommand(child)
		}
		parent = child
	}
	return parent
}

// childNamed returns nil for an unknown name.
func childNamed(parent *cobra.Command, name string) *cobra.Command {
	for _, child := range parent.Commands() {
		if child.Name() == name {
			return child
		}
	}
	return nil
}

// aliasOf returns a command with another name that shares the flags and the implementation of current.
func aliasOf(current *cobra.Command, name string) *cobra.Command {
	alias := &cobra.Command{
		Use:         name + strings.TrimPrefix(current.Use, current.Name()),
		Short:       current.Short,
		Long:        strings.TrimSpace("This command is now called '" + current.CommandPath() + "'.\n\n" + current.Long),
		Example:     current.Example,
		Args:        current.Args,
		Annotations: current.Annotations,
		RunE: func(cmd *cobra.Command, args []string) error {
			current.SetContext(cmd.Context()) // the implementation may refer to its own command
			return current.RunE(cmd, args)
		},
	}
	alias.Flags().AddFlagSet(current.Flags())
	for _, child := range current.Commands() {
		alias.AddCommand(aliasOf(child, child.Name()))
	}
	return alias
}
