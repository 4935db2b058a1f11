package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// unlimited is how people write [client.Unlimited].
const unlimited = "unlimited"

func quotaCommand(a *term.App) *cobra.Command {
	return term.Parent("quota", "Show, set and reset the quotas of a project",
		a.MayBeStale(&cobra.Command{
			Use: "show PROJECT", Short: "Show a project's quota usage and limits", Args: term.Arguments("PROJECT"),
			Long: "Show a project's quota usage and limits. The table omits volume types that the project does not\n" +
				"use and that have no limit.",
			RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
				return showQuotas(ctx, a, c, args[0])
			}),
		}),
		a.TakesReason(&cobra.Command{
			Use: "set PROJECT RESOURCE=LIMIT...", Short: "Set limits of a project",
			Long: `Set limits of a project. Other resources keep their limits. LIMIT is a whole number, or
"` + unlimited + `". A resource with the name of a volume type, such as volumes_gold, limits what
the project has of that type. With Keystone, PROJECT is the project's ID, not its name.`,
			Example: "  lockstep volume quota set shop volumes=50 gigabytes=" + unlimited,
			Args: func(cmd *cobra.Command, args []string) error {
				return term.Arguments("PROJECT", "RESOURCE=LIMIT")(cmd, args[:min(len(args), 2)])
			},
			RunE: func(cmd *cobra.Command, args []string) error { return setQuota(a, cmd, args[0], args[1:]) },
		}),
		a.TakesReason(&cobra.Command{
			Use: "reset PROJECT", Short: "Reset a project to the default limits", Args: term.Arguments("PROJECT"),
			RunE: a.Changing("project %s has the default limits", (*client.Client).ResetQuota),
		}),
	)
}

func setQuota(a *term.App, cmd *cobra.Command, project string, settings []string) error {
	limits := map[string]int64{}
	for _, setting := range settings {
		resource, text, _ := strings.Cut(setting, "=")
		limit, err := strconv.ParseInt(text, 10, 64)
		switch {
		case text == unlimited:
			limit = client.Unlimited
		case err != nil || limit < client.Unlimited:
			return term.Usage("limit %q of %s: must be a whole number or %s, as in volumes=50", text, resource, unlimited)
		}
		limits[resource] = limit
	}

	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return err
	}
	defer cancel()

	now, err := c.Quotas(ctx, project)
	if err != nil {
		return err
	}
	for _, resource := range slices.Sorted(maps.Keys(limits)) {
		if _, known := now[resource]; !known {
			return term.Usage("resource %q: must be one of %s", resource, strings.Join(slices.Sorted(maps.Keys(now)), ", "))
		}
	}

	if err := c.SetQuota(ctx, project, limits); err != nil {
		return err
	}
	return showQuotas(ctx, a, c, project)
}

// quotas is the output of the commands that show a project's quotas.
type quotas struct {
	Project   string                  `json:"project"`
	Resources map[string]client.Quota `json:"resources"`
}

func showQuotas(ctx context.Context, a *term.App, c *client.Client, project string) error {
	if term.UsesKeystone() && uuid.Validate(project) != nil {
		a.Err.Printf("warning: %q is not a project ID, so these limits apply to no Keystone project; "+
			"'openstack project list' shows the IDs\n", project)
	}

	resources, err := c.Quotas(ctx, project)
	if err != nil {
		return err
	}

	return a.Show(quotas{project, resources}, func(w *term.Screen) {
		t := term.Table{Header: []string{"RESOURCE", "IN USE", "LIMIT"}}
		for _, resource := range slices.Sorted(maps.Keys(resources)) {
			q := resources[resource]
			if strings.Contains(resource, "_") && q == (client.Quota{Limit: client.Unlimited}) {
				continue // each volume type has three of these
			}
			limit := fmt.Sprint(q.Limit)
			if q.Limit < 0 {
				limit = unlimited
			}
			t.Add(resource, fmt.Sprint(q.InUse), limit)
		}
		w.Table(t)
	})
}
