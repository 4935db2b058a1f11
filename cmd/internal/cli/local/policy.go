package local

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
)

func policyCommand(a *term.App) *cobra.Command {
	var path string
	list := &cobra.Command{
		Use: "list", Short: "List the policies and their roles", Args: cobra.NoArgs,
		Long: `List each policy and the roles that it allows: the defaults, or those of a file for
auth.policies. Such a file maps policies to lists of roles:

  volume:failover_host: [admin]
  lockstep:status: [admin, operator, reader, member]`,
		RunE: func(*cobra.Command, []string) error {
			policies := auth.DefaultPolicies()
			if path != "" {
				var err error
				if policies, err = auth.ReadPolicies(path, secretfile.ReadOnce); err != nil {
					return err
				}
			}
			rules := policies.Rules()
			return a.Show(rules, func(w *term.Screen) {
				t := term.Table{Header: []string{"POLICY", "ROLES"}}
				for _, name := range slices.Sorted(maps.Keys(rules)) {
					t.Add(name, strings.Join(rules[name], ", "))
				}
				w.Table(t)
			})
		},
	}
	list.Flags().StringVar(&path, "file", "", "policy file to check and show")
	return term.Parent("policy", "Show the policies for access to the API", list)
}
