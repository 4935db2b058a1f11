package cover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// forecast is a dry run of what would happen to Nova's servers in a forced failover to each target.
type forecast struct {
	servers    map[string]*instances.Server // by id
	verdicts   map[serverMove]*instances.Verdict
	isHostDown func(name string) bool // set together with servers
	warnings   []string
	novaDisks  instances.NovaDisks
	images     images
	missing    client.Cause // why there is no forecast
	incomplete error        // why it may lack servers

	isPeriodic bool            // the verdicts are those of the node's periodic check
	age        time.Duration   // of that check; 0 before the first one
	isDenied   map[string]bool // by server: Nova has said that it does not know it
}

func newForecast() forecast {
	return forecast{verdicts: map[serverMove]*instances.Verdict{}, isDenied: map[string]bool{}}
}

// serverMove identifies the move of one server in the failover of a cluster to a target.
type serverMove struct{ server, cluster, target string }

func (c *Census) forecast(ctx context.Context, nova instances.Compute) forecast {
	if nova == nil {
		return forecast{missing: unknownCause(client.CauseNoNova, "this node cannot ask Nova about servers")}
	}

	// Ask Glance meanwhile. Its answer is of no use without Nova's.
	glanceCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var glance sync.WaitGroup
	var found images
	glance.Go(func() { found = listImages(glanceCtx, nova) })
	f, err := c.ask(ctx, nova)
	if err != nil {
		f = forecast{missing: novaSilent(ctx, err)}
		cancel()
	}
	glance.Wait()
	f.images = found
	return f
}

// novaSilent returns the cause for an error of a request to Nova.
func novaSilent(ctx context.Context, err error) client.Cause {
	cause := unknownCause(client.CauseNovaSilent, "Nova did not list the instances")
	cause.Detail = fmt.Sprintf("%.400v", err)
	if ctx.Err() != nil {
		cause.Detail = "its answer did not arrive in time"
	}
	for _, unready := range []error{instances.ErrInventoryCold, instances.ErrInventoryDistrusted} {
		if errors.Is(err, unready) {
			cause.Detail = unready.Error()
		}
	}
	return cause
}

// unknownCause returns a cause that leaves the protection unknown.
func unknownCause(code, message string) client.Cause {
	return client.Cause{Code: code, Verdict: client.ProtectionUnknown, Message: message}
}

// ask reads Nova once, and plans the forced failover of each cluster to each of its targets.
func (c *Census) ask(ctx context.Context, nova instances.Compute) (forecast, error) {
	f := newForecast()
	survey, err := instances.Ask(ctx, nova)
	if err != nil {
		return f, err
	}

	for _, cluster := range slices.Sorted(maps.Keys(c.Covers)) {
		for _, target := range c.targets(cluster) {
			plan, err := survey.Look(ctx, c.State, instances.Question{Cluster: cluster, Target: target, Forced: true, SiteLost: true})
			if err != nil {
				return f, err
			}
			f.add(cluster, target, plan)
			f.warnings = c.addWarnings(f.warnings, cluster, plan)
		}
	}

	if locator, ok := nova.(instances.DiskLocator); ok {
		f.novaDisks = locator.NovaDisks()
	}
	f.servers = survey.Servers()
	f.incomplete = survey.Incomplete()
	f.isHostDown = survey.IsHostDown
	if down := survey.DownHosts(); len(down) > 0 {
		f.warnings = append(f.warnings, advice.DownComputeHosts(down))
	}
	return f, nil
}

// add records the verdicts of a plan.
func (f *forecast) add(cluster, target string, plan instances.Plan) {
	for _, id := range plan.Others {
		f.isDenied[id] = true
	}
	for i, v := range plan.Servers {
		f.verdicts[serverMove{v.ID, cluster, target}] = &plan.Servers[i]
	}
}

// addWarnings appends the warnings of a plan that are new and concern a server.
func (c *Census) addWarnings(warnings []string, cluster string, plan instances.Plan) []string {
	for _, w := range plan.Warnings {
		if !c.Sees("") {
			w.Message = w.GenericMessage()
		}
		text := cluster + ": " + w.Message
		concernsServers := len(plan.Servers) > 0 && w.Code != client.CauseNoVolumes
		if concernsServers && !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
	}
	return warnings
}

// targets returns the sites to which a whole cluster can fail over.
func (c *Census) targets(cluster string) []string {
	cl, _ := c.State.Cluster(cluster)
	return slices.DeleteFunc(c.State.BackendIDs(cluster), func(id string) bool { return id == cl.ActiveBackendID })
}

// causeWithoutVolumes returns why a server that belongs to no cluster is not protected.
func (f *forecast) causeWithoutVolumes(s *instances.Server) client.Cause {
	if f.novaDisks == instances.DisksInSitePool && s != nil && s.LocalDisk {
		return unselectedDisks()
	}
	return client.Cause{Code: client.CauseNoVolumes, Verdict: client.Unprotected, Message: "no disk is a volume of Lockstep, so no failover applies"}
}

func unselectedDisks() client.Cause {
	return client.Cause{Code: client.CauseDisksUnselected, Verdict: client.Unprotected, Message: "the disks in Nova's pool are not replicated"}
}

// causes returns the blockers and uncertainties of a server's recovery. It omits blockers about a volume if ofVolumes,
// the causes of the server's volumes, already make the server unprotected. Likewise for Nova's own disks.
func (f *forecast) causes(t serverMove, ofVolumes []client.Cause) (all []client.Cause) {
	v := f.verdicts[t]
	lacksReplicas := slices.ContainsFunc(ofVolumes, isAboutMissingDiskReplicas)
	switch {
	case f.missing.Code != "":
		return []client.Cause{f.missing}
	case v == nil && lacksReplicas: // a plan ignores disks whose replication has not begun
		return nil
	case v == nil && f.isPeriodic && !f.isDenied[t.server]:
		return []client.Cause{unknownCause(client.CauseNotChecked, "this node's periodic check has not found out whether Nova can recover it")}
	case v == nil:
		return []client.Cause{unknownCause(client.CauseNotInNova, "attached to a volume, but unknown to Nova")}
	}

	add := func(n instances.Note, verdict string) {
		switch {
		case lacksReplicas && n.AboutNovaDisk(), n.AboutShelvedImage() && f.servers[t.server] != nil: // those have their own causes
		case n.Code == "local_disk" && f.novaDisks == instances.DisksInSitePool && !f.isHostDown(v.Host):
			all = append(all, unselectedDisks())
		default:
			cause := client.Cause{Code: n.Code, Verdict: verdict, Cluster: t.cluster, Site: t.target, Message: n.Message}
			if n.Code == "no_room" {
				cause.Detail = "the instance needs " + v.Need.Size()
			}
			all = append(all, cause)
		}
	}

	for _, n := range v.Obstacles {
		switch {
		case n.Code == instances.Unknown: // Nova does not answer for it, so its other obstacles are guesses
			all = nil
			add(n, client.ProtectionUnknown)
			return all
		case !n.AboutVolume() || worst(ofVolumes) != client.Unprotected:
			add(n, client.Unprotected)
		}
	}

	if v.Deletes() {
		add(v.Losses[0], client.Unprotected)
	}
	for _, n := range v.Doubts {
		add(n, client.ProtectionUnknown)
	}
	return all
}
