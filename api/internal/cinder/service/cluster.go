package service

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// clusterSums summarizes the members of a cluster for its row.
type clusterSums struct {
	hosts, down int
	heartbeat   fsm.Time
}

func sums(state *fsm.State, cl *fsm.Cluster, up map[string]web.Presence) clusterSums {
	var c clusterSums
	for svc := range state.Members(cl.Name) {
		c.hosts++
		p := up[svc.Host]
		if !works(&svc, p) {
			c.down++
		}
		c.heartbeat = max(c.heartbeat, p.LastSeen)
	}
	return c
}

func (c clusterSums) up() bool { return c.down < c.hosts }

// clusterRow returns a cluster in Cinder's short format.
func clusterRow(x *kit.Exchange, cl *fsm.Cluster, c clusterSums) map[string]any {
	row := map[string]any{
		"name": cl.Name, "binary": fsm.Binary, "state": stateWord(c.up()), "status": statusWord(cl.Disabled),
	}
	if x.Version >= withReplication {
		row["replication_status"] = cl.ReplicationStatus
	}
	return row
}

// clusterDetail returns a cluster in Cinder's full format.
func clusterDetail(x *kit.Exchange, cl *fsm.Cluster, c clusterSums) map[string]any {
	row := clusterRow(x, cl, c)
	row["num_hosts"] = c.hosts
	row["num_down_hosts"] = c.down
	row["last_heartbeat"] = kit.Stamp(c.heartbeat)
	row["created_at"] = kit.Stamp(cl.CreatedAt)
	row["updated_at"] = kit.Stamp(cl.UpdatedAt)
	row["disabled_reason"] = disabledReason(cl, cl.DisabledReason)
	if x.Version >= withReplication {
		row["frozen"] = cl.Frozen
		row["active_backend_id"] = activeBackend(cl)
	}
	return row
}

// clusterFilter is a filter of the cluster list, available from a microversion on.
type clusterFilter struct {
	since kit.Microversion
	match func(cl *fsm.Cluster, c clusterSums, want string) (bool, error)
}

// textFilter compares values as text. A nil value, null in JSON, matches nothing.
func textFilter(since kit.Microversion, value func(*fsm.Cluster, clusterSums) any) clusterFilter {
	return clusterFilter{since: since, match: func(cl *fsm.Cluster, c clusterSums, want string) (bool, error) {
		return value(cl, c) == any(want), nil
	}}
}

func boolFilter(since kit.Microversion, name string, value func(*fsm.Cluster, clusterSums) bool) clusterFilter {
	return clusterFilter{since: since, match: func(cl *fsm.Cluster, c clusterSums, want string) (bool, error) {
		wanted, err := web.ParseBool(name, want)
		return value(cl, c) == wanted, err
	}}
}

// matchesName matches a name without @backend with every backend of the host. An empty
// name matches every cluster.
func matchesName(cl *fsm.Cluster, _ clusterSums, want string) (bool, error) {
	return want == "" || web.MatchesHost(cl.Name, want), nil
}

func clusterFilters() map[string]clusterFilter {
	return map[string]clusterFilter{
		"name":               {match: matchesName},
		"binary":             textFilter(0, func(*fsm.Cluster, clusterSums) any { return fsm.Binary }),
		"num_hosts":          textFilter(0, func(_ *fsm.Cluster, c clusterSums) any { return strconv.Itoa(c.hosts) }),
		"num_down_hosts":     textFilter(0, func(_ *fsm.Cluster, c clusterSums) any { return strconv.Itoa(c.down) }),
		"is_up":              boolFilter(0, "is_up", func(_ *fsm.Cluster, c clusterSums) bool { return c.up() }),
		"disabled":           boolFilter(0, "disabled", func(cl *fsm.Cluster, _ clusterSums) bool { return cl.Disabled }),
		"frozen":             boolFilter(withReplication, "frozen", func(cl *fsm.Cluster, _ clusterSums) bool { return cl.Frozen }),
		"replication_status": textFilter(withReplication, func(cl *fsm.Cluster, _ clusterSums) any { return string(cl.ReplicationStatus) }),
		"active_backend_id":  textFilter(withReplication, func(cl *fsm.Cluster, _ clusterSums) any { return activeBackend(cl) }),
	}
}

// clusterQuery returns a function that applies the request's filters. If the client
// repeats a filter, the last value counts.
func clusterQuery(x *kit.Exchange) (func(*fsm.Cluster, clusterSums) bool, error) {
	known := clusterFilters()
	var invalid []string
	wanted := map[string]string{}
	for _, key := range kit.QueryKeys(x.Request.URL.RawQuery) {
		f, ok := known[key]
		switch {
		case key == "consistency":
		case !ok || x.Version < f.since:
			invalid = append(invalid, key)
		default:
			wanted[key] = x.Query[key][len(x.Query[key])-1]
		}
	}

	if invalid != nil {
		return nil, web.BadRequest("%sInvalid filter keys: %s", kit.PrefixInvalid, strings.Join(invalid, ", "))
	}
	for key, want := range wanted { // reject a malformed boolean even if the list is empty
		if _, err := known[key].match(&fsm.Cluster{}, clusterSums{}, want); err != nil {
			return nil, err
		}
	}

	return func(cl *fsm.Cluster, c clusterSums) bool {
		for key, want := range wanted {
			if ok, err := known[key].match(cl, c, want); !ok || err != nil {
				return false
			}
		}
		return true
	}, nil
}

// listClusters answers GET clusters.
func listClusters(x *kit.Exchange) error { return clusterList(x, clusterRow) }

func clusterList(x *kit.Exchange, row func(*kit.Exchange, *fsm.Cluster, clusterSums) map[string]any) error {
	matches, err := clusterQuery(x)
	if err != nil {
		return err
	}
	up, err := x.FreshPresence()
	if err != nil {
		return err
	}
	rows := []any{}
	for cl := range x.State.Clusters() {
		if c := sums(x.State, &cl, up); !cl.Single && matches(&cl, c) {
			rows = append(rows, row(x, &cl, c))
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"clusters": rows})
}

// findCluster returns the named cluster and a summary of its members.
func findCluster(x *kit.Exchange, name, binary string) (fsm.Cluster, clusterSums, error) {
	up, err := x.FreshPresence()
	if err != nil {
		return fsm.Cluster{}, clusterSums{}, err
	}
	found := clustersNamed(x.State, name)
	if len(found) == 0 || binary != fsm.Binary {
		return fsm.Cluster{}, clusterSums{}, web.NewFault(http.StatusNotFound, "Cluster {'binary': %s, 'name': %s} could not be found.", web.PyQuote(binary), web.PyQuote(name))
	}
	return found[0], sums(x.State, &found[0], up), nil
}

// showCluster answers GET clusters/{name} and GET clusters/detail.
func showCluster(x *kit.Exchange) error {
	name := x.Param("name")
	if name == "detail" {
		return clusterList(x, clusterDetail)
	}
	cl, c, err := findCluster(x, name, fsm.Binary) // Cinder ignores the binary here
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"cluster": clusterDetail(x, &cl, c)})
}

// actOnCluster answers PUT clusters/enable and clusters/disable.
func actOnCluster(x *kit.Exchange) error {
	action := x.Param("action")
	if action != "enable" && action != "disable" {
		if _, err := x.Body(); err != nil {
			return err
		}
		return web.NewFault(http.StatusNotFound, "Unknown action")
	}

	body, err := x.Valid("cluster_" + action)
	if err != nil {
		return err
	}

	binary := fsm.Binary
	if body.Has("binary") {
		binary = body.Text("binary")
	}
	cl, c, err := findCluster(x, body.Text("name"), binary)
	if err != nil {
		return err
	}

	cmd := fsm.SetClusterDisabled{
		Cluster: cl.Name, Disabled: action == "disable", Reason: strings.TrimSpace(body.Text("disabled_reason")),
	}
	if err := x.Commit(cl.Name, cmd); err != nil {
		return fmt.Errorf("%s cluster %s: %w", action, cl.Name, err)
	}

	cl.Disabled = cmd.Disabled
	row := clusterRow(x, &cl, c)
	row["disabled_reason"] = nil
	if body.Has("disabled_reason") {
		row["disabled_reason"] = cmd.Reason
	}
	return x.JSON(http.StatusOK, map[string]any{"cluster": row})
}
