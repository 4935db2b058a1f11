package local

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

func policyCommand(a *term.App) *cobra.Command {
	var files auth.PolicyFiles
	var node string
	var withRules bool
	list := &cobra.Command{
		Use: "list", Short: "List the access policies and their roles", Args: cobra.NoArgs,
		Long: `List each policy and the roles that it allows: the defaults, or those of a node's
configuration or of files. A file maps policies to lists of roles, or to rules of oslo.policy:

  lockstep:status: [admin, operator, reader, member]
  "volume:delete": "rule:admin_api or user_id:%(user_id)s"

For a rule, the list has those of Lockstep's roles that may act on their own records.`,
		Example: "  lockstep security policy list --config /etc/lockstep/lockstep.yaml --rules",
		RunE: func(*cobra.Command, []string) error {
			policies, err := loadPolicies(a, node, files)
			if err != nil {
				return err
			}
			for _, f := range policies.Findings() {
				a.Err.Line("warning: " + f.String())
			}

			if withRules {
				return a.Show(policies.Applied(), func(w *term.Screen) { printRules(w, policies) })
			}
			return a.Show(policies.Rules(), func(w *term.Screen) { printRoles(w, policies) })
		},
	}

	list.Flags().StringVar(&files.File, "file", "", "policy file to check and show")
	list.Flags().StringArrayVar(&files.Dirs, "dir", nil, "directory of further policy files; may be repeated")
	list.Flags().StringVar(&node, "config", "", "configuration whose policies to show")
	list.Flags().BoolVar(&withRules, "rules", false, "show each rule and its file instead of the roles")
	return term.Parent("policy", "Show the access policies of the API", list)
}

// loadPolicies reads the files of a node's configuration, or else the given ones. Those may still
// be Cinder's, so their owner and mode do not count.
func loadPolicies(a *term.App, node string, files auth.PolicyFiles) (*auth.Policies, error) {
	switch given := files.File != "" || len(files.Dirs) > 0; {
	case node != "" && given:
		return nil, term.Usage("--config names the files itself: leave out --file and --dir")
	case node != "":
		cfg, err := config.Load(node)
		if err != nil {
			return nil, err
		}
		return auth.LoadPolicies(cfg.Auth.PolicyFiles(), secretfile.ReadOnce)
	case !given:
		a.Err.Line("These are the defaults. For the rules of a node, add --config FILE.")
	}
	return auth.LoadPolicies(files, func(path string) ([]byte, error) { return userfile.Read(path, userfile.MaxText) })
}

// printRoles lists the roles of each policy. It adds the rules that files have changed, because the roles alone
// would hide a cloud's custom rules.
func printRoles(w *term.Screen, policies *auth.Policies) {
	t, roles := term.Table{Header: []string{"POLICY", "ROLES"}}, policies.Rules()
	if policies.HasRules() {
		t.Header = append(t.Header, "CHANGED TO")
	}
	for _, p := range policies.Applied() {
		row := []string{p.Policy, strings.Join(roles[p.Policy], ", "), ""}
		if p.From != "" {
			row[2] = p.Rule
		}
		t.Add(row[:len(t.Header)]...)
	}
	w.Table(t)
}

func printRules(w *term.Screen, policies *auth.Policies) {
	t := term.Table{Header: []string{"POLICY", "FROM", "RULE"}}
	for _, p := range policies.Applied() {
		t.Add(p.Policy, p.From, p.Rule)
	}
	w.Table(t)
}
