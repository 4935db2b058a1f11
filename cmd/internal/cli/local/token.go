package local

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

func tokenCommand(a *term.App) *cobra.Command {
	return term.Parent("token", "Create, list and revoke tokens for users of the API", tokenCreateCommand(a), tokenListCommand(a), tokenRevokeCommand(a))
}

// createdToken is the output of token create, the only place that shows a token.
type createdToken struct {
	Token string     `json:"token"`
	Entry auth.Entry `json:"entry"`
}

func tokenCreateCommand(a *term.App) *cobra.Command {
	var user, project string
	var roles []string
	var days int
	cmd := &cobra.Command{
		Use: "create --user NAME --role ROLES", Short: "Create a token, and its entry for the token file", Args: cobra.NoArgs,
		Long: `Create a token and print it once, with its entry for the token file. Add the entry
below "tokens:" in the file that auth.tokens names, on every node. Nodes reload the
file by themselves. The entry holds only a hash; the token cannot be recovered from it.
With Keystone, the file is the one that auth.emergency_tokens names.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("project") && isForTenant(roles) {
				return term.Usage("--role %s needs --project: name the project whose volumes the user may access", strings.Join(roles, ","))
			}

			var expires time.Time
			if days < 0 {
				return term.Usage("--days %d: must not be negative", days)
			}
			if days > 0 {
				expires = time.Now().AddDate(0, 0, days)
			}

			token, entry, err := auth.NewToken(user, project, roles, expires)
			if err != nil {
				return term.Usage("%w", err)
			}
			line, err := json.Marshal(entry) // JSON is valid YAML
			if err != nil {
				return err
			}

			return a.Show(createdToken{token, entry}, func(w *term.Screen) {
				w.Printf("token, shown this once:\n\n%s\n\nline for the file of tokens, below \"tokens:\":\n\n- %s\n", token, line)
			})
		},
	}

	cmd.Flags().StringVar(&user, "user", "", "name of the token's user, recorded with each request (required)")
	cmd.Flags().StringVar(&project, "project", "admin", "the user's project; required for a member or viewer")
	cmd.Flags().StringSliceVar(&roles, "role", nil, "comma-separated roles out of "+strings.Join(auth.Roles(), ", ")+" (required)")
	cmd.Flags().IntVar(&days, "days", 0, "lifetime in days; 0 means no expiry")
	term.MustHave(cmd, "user", "role")
	return cmd
}

// isForTenant reports whether a token with these roles is a tenant's, whose access is limited only by its project.
func isForTenant(roles []string) bool {
	has := func(role string) bool { return slices.Contains(roles, role) }
	return (has(auth.RoleMember) || has(auth.RoleViewer)) && !has(auth.RoleAdmin) && !has(auth.RoleOperator)
}

// listedToken is a token of a file, without its hash.
type listedToken struct {
	ID      string   `json:"id"`
	User    string   `json:"user"`
	Project string   `json:"project"`
	Roles   []string `json:"roles"`
	Expires string   `json:"expires"` // empty means never
}

func tokenListCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "list FILE", Short: "List the tokens in a token file", Args: term.Arguments("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			_, entries, err := readTokens(args[0])
			if err != nil {
				return err
			}
			all, t := []listedToken{}, term.Table{Header: []string{"ID", "USER", "PROJECT", "ROLES", "EXPIRES"}}
			for _, e := range entries {
				all = append(all, listedToken{e.ID, e.User, e.Project, e.Roles, e.Expires})
				t.Add(e.ID, e.User, e.Project, strings.Join(e.Roles, ", "), cmp.Or(e.Expires, "never"))
			}
			return a.Show(all, func(w *term.Screen) { w.Table(t) })
		},
	}
}

func tokenRevokeCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "revoke FILE ID", Short: "Revoke a token on all nodes", Args: term.Arguments("FILE", "ID"),
		Long: `Revoke a token in the token file of a node. The node reads its file again within five
seconds, and commits the revocation. All nodes then reject the token for ever, also those
that join later. Without a quorum, run the command on every node.
'lockstep security token list FILE' shows the IDs.`,
		RunE: func(_ *cobra.Command, args []string) error {
			if err := revoke(args[0], args[1]); err != nil {
				return err
			}
			return a.Done("removed token %s from %s; a node with this file revokes it on all nodes, once it has a leader", args[1], args[0])
		},
	}
}

func readTokens(path string) (content []byte, entries []auth.Entry, err error) {
	if content, err = userfile.Read(path, userfile.MaxText); err != nil {
		return nil, nil, err
	}
	if content, err = userfile.UTF8(content); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	entries, err = auth.ParseTokens(path, content)
	return content, entries, err
}

// revoke replaces the line of a token by its revocation, and keeps everything else, such as comments.
func revoke(path, id string) error {
	content, entries, err := readTokens(path)
	if err != nil {
		return err
	}

	var ids []string
	for _, e := range entries {
		ids = append(ids, e.ID)
	}
	if id, err = term.FullID("token", strings.ToLower(id), term.ToChange, ids); err != nil {
		return err
	}
	has := func(e auth.Entry) bool { return e.ID == id }
	if !slices.ContainsFunc(entries, has) {
		return term.Exit(term.ExitRefused, fmt.Errorf("%s has no token with the id %q: 'lockstep security token list %s' shows them", path, id, path))
	}

	var kept strings.Builder
	for line := range strings.Lines(string(content)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "- {") || !strings.Contains(strings.ToLower(line), id) {
			kept.WriteString(line)
		} else {
			kept.WriteString(auth.RevocationLine(id))
		}
	}

	// Write the file only if it is still valid, and exactly this token is gone.
	left, err := auth.ParseTokens(path, []byte(kept.String()))
	if err != nil || slices.ContainsFunc(left, has) || len(left) != len(entries)-1 {
		return fmt.Errorf("%s: token %s is not on a line of its own, as 'lockstep security token create' prints it: remove it with an editor", path, id)
	}
	return rewrite(path, kept.String())
}

// rewrite replaces the content of a file, and keeps its owner and mode.
func rewrite(path, content string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return atomicfile.Replace(path, func(file *os.File) error {
		_, err := file.WriteString(content)
		if is, ok := info.Sys().(*syscall.Stat_t); ok {
			err = errors.Join(err, file.Chown(int(is.Uid), int(is.Gid)))
		}
		return errors.Join(err, file.Chmod(info.Mode()))
	})
}
