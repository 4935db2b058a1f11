package group

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// onGroup returns a handler that passes the group in the path to do.
func onGroup(do func(*kit.Exchange, *fsm.Group, web.Object) error) kit.ActionHandler {
	return func(x *kit.Exchange, args web.Object) error {
		g, err := x.Group(x.Param("id"))
		if err != nil {
			return err
		}
		return do(x, &g, args)
	}
}

// actedOnGroup commits the command of an action and answers the request.
func actedOnGroup(x *kit.Exchange, g *fsm.Group, cmd fsm.Command) error {
	if err := x.Commit(g.ID, cmd); err != nil {
		return kit.GroupRefusal(fmt.Errorf("group %s: %w", g.ID, err))
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

func deleteGroup(x *kit.Exchange, g *fsm.Group, args web.Object) error {
	volumes, err := args.Flag("delete-volumes", "false")
	if err != nil {
		return err
	}
	cmd := fsm.DeleteGroup{ID: g.ID, Volumes: volumes, Host: x.Local(g.Cluster), Others: volumes && x.Admin}
	return x.DeleteWithKeys(g.ID, x.State.GroupVolumes(g.ID), func() error { return actedOnGroup(x, g, cmd) })
}

// groupStatuses returns the statuses that Cinder lists as valid for a reset. Cinder
// rejects one of them all the same: in-use.
func groupStatuses() []string {
	return []string{"error", "available", "creating", "deleting", "deleted", "updating", "in-use", "error_deleting"}
}

func checkGroupStatus(status string) error {
	const prefix = "Invalid Group Status: "
	if strings.TrimSpace(status) == "" {
		return web.BadRequest(prefix + "The 'status' can not be empty.")
	}
	if lower := strings.ToLower(status); lower == "in-use" || !slices.Contains(groupStatuses(), lower) {
		return web.FieldFault("status", status, fmt.Sprintf("%sGroup status: %s is invalid, valid status are: (%s).",
			prefix, web.Cut(status), web.PyQuoteAll(groupStatuses())), groupStatuses()...)
	}
	return nil
}

func resetGroup(x *kit.Exchange, args web.Object) error {
	if err := checkGroupStatus(args.Text("status")); err != nil {
		return err
	}
	g, err := x.Group(x.Param("id"))
	if err != nil {
		return err
	}
	return actedOnGroup(x, &g, fsm.ResetGroup{ID: g.ID, Status: fsm.GroupStatus(strings.ToLower(args.Text("status")))})
}

func replicateGroup(enabled bool) func(*kit.Exchange, *fsm.Group, web.Object) error {
	return func(x *kit.Exchange, g *fsm.Group, _ web.Object) error {
		return actedOnGroup(x, g, fsm.SetGroupReplication{ID: g.ID, Enabled: enabled})
	}
}

// groupPatience bounds how long the response to a group failover waits for the switch. Scripts check the group right
// after the response, because Cinder's own failover takes only a moment.
const groupPatience = 5 * time.Second

// failOverGroup answers failover_replication. A failover to a secondary site is forced and a failback is planned, as
// for a cluster. Without a site, it goes to the first target that is not active. Only operators may call it, because
// it involves every member of the cluster.
func failOverGroup(x *kit.Exchange, g *fsm.Group, args web.Object) error {
	attached, err := args.Flag("allow_attached_volume", "false")
	if err != nil {
		return err
	}
	if x.Repeated {
		x.AnswerFailover(x.NewID("failover"))
		return nil
	}

	cmd := fsm.RequestFailover{
		ID: x.NewID("failover"), Cluster: g.Cluster, Group: g.ID, Target: args.Text("secondary_backend_id"),
		Mode: fsm.Forced, RequestedBy: x.User, Attached: attached,
	}
	if cmd.Target == fsm.DefaultBackendID {
		cmd.Mode = fsm.Planned
	}

	if err := x.State.CheckGroupType(g.ID); err != nil {
		return kit.GroupRefusal(err)
	}
	for move := range x.State.Moves(g.Cluster, g.ID) {
		cmd.Target = cmp.Or(cmd.Target, kit.FirstTarget(x.State, g.Cluster, move.From))
	}

	if err := x.RequestFailover(g.ID, cmd); err != nil {
		return kit.GroupRefusal(fmt.Errorf("fail over group %s: %w", g.ID, err))
	}

	x.Await(groupPatience, func(state *fsm.State) bool {
		f, ok := state.Failover(cmd.ID)
		return !ok || f.Phase == fsm.Switching || f.Phase.Terminal()
	})
	x.AnswerFailover(cmd.ID)
	return nil
}

// listGroupTargets answers list_replication_targets.
func listGroupTargets(x *kit.Exchange, g *fsm.Group, _ web.Object) error {
	if err := x.State.CheckGroupType(g.ID); err != nil {
		return kit.GroupRefusal(err)
	}
	targets := []any{}
	for _, t := range x.State.Targets(g.Cluster) {
		targets = append(targets, map[string]string{"backend_id": t})
	}
	return x.JSON(http.StatusOK, map[string]any{"replication_targets": targets})
}
