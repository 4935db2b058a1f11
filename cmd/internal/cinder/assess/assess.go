// Package assess reports what a cloud that still runs Cinder would lose with a site, and what blocks its
// migration. It imports Cinder's records into a state in memory, measures the storage, and has the
// code behind `lockstep protection` judge both. It only reads from the database, the storage and Nova.
package assess

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/protection"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// ErrUnknownName is wrapped by the error for an option that names what the cloud does not have.
var ErrUnknownName = errors.New("unknown name")

// unknownTarget stands for the replication targets of a backend whose configuration is missing.
const unknownTarget = "unknown-site"

// Options say how to reach the parts of a cloud. Whatever they leave out is reported as unknown.
type Options struct {
	MaxLoss time.Duration // the RPO target

	Files        []cinderconf.File // of cinder-volume
	Python       Python
	CephUser     string                             // replaces Cinder's own
	CephKeyrings map[string]string                  // by site
	Probes       map[string]worker.ReplicationProbe // by section

	Nova         Nova                // nil without a login
	ComputeHosts map[string][]string // zones and aggregates, by site
	NovaDisks    *NovaDisks          // nil without Nova's configuration

	Progress func(step string)
	Warn     func(text string)
}

// backend is a backend of Cinder, with what is known about its storage.
type backend struct {
	plan.Backend

	member     string // its service in the state
	section    string
	driver     string
	configured bool     // the cinder.conf has its section
	sites      []string // the primary first

	evidence   preflight.Evidence
	unmeasured map[string]string // by target: why it has no measurement
	flaws      []string          // that would stop the cutover
	unchecked  string            // why there may be further flaws

	images map[string]string // POOL/IMAGE, by volume

	hasActiveInstance bool // one of its instances runs on a compute host of the active site
}

// targets returns the sites to which the backend could fail over.
func (b *backend) targets() []string {
	return slices.DeleteFunc(slices.Clone(b.sites), func(site string) bool { return site == b.Site })
}

// assessment is one call of [Run].
type assessment struct {
	Options

	plan       plan.Plan
	backends   map[string]*backend // by cluster
	state      *fsm.State
	omitted    []*fsm.Volume       // that cannot be imported
	hostGroups map[string][]string // the hosts of Nova's zones and aggregates

	listServers func() ([]instances.Server, error) // asks Nova at most once
}

// Run assesses a cloud. It takes the records out of cloud, so that they are not in memory twice.
func Run(ctx context.Context, cloud *convert.Cloud, o Options) (*Report, error) {
	a := &assessment{Options: o, plan: cloud.Plan, backends: findBackends(cloud), state: fsm.NewState()}
	a.hostGroups = listHostGroups(ctx, o.Nova)
	a.listServers = sync.OnceValues(func() ([]instances.Server, error) { return listServers(ctx, o.Nova) })
	if err := a.checkNames(); err != nil {
		return nil, err
	}
	if err := a.importRecords(cloud); err != nil {
		return nil, fmt.Errorf("simulate the import: %w", err)
	}
	a.findActiveInstances()
	a.addDiskCost()
	a.warnAboutInstances()

	evidence := map[string]preflight.Evidence{}
	for _, b := range a.sortedBackends() {
		a.measure(ctx, b)
		evidence[b.Cluster] = b.evidence
	}
	if err := a.finishImport(); err != nil {
		return nil, fmt.Errorf("simulate the cutover: %w", err)
	}

	if o.Nova != nil {
		o.Progress("Asking Nova and Placement")
	}
	novaCtx, cancel := context.WithTimeout(ctx, client.ServerListTime)
	defer cancel()
	found := protection.Report(novaCtx, protection.Input{
		State: a.state, Evidence: evidence, Nova: o.Nova, ServerCauses: a.serverDoubts,
	})
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return a.newReport(&found), nil
}

func findBackends(cloud *convert.Cloud) map[string]*backend {
	all := map[string]*backend{}
	for i, planned := range cloud.Plan.Backends {
		_, section, _ := strings.Cut(planned.Cinder, "@")
		targets, configured := convert.Targets(cloud.Config, section)
		if planned.Site != fsm.DefaultBackendID && !slices.Contains(targets, planned.Site) {
			targets = append(targets, planned.Site)
		}
		if !configured && len(targets) == 0 {
			targets = []string{unknownTarget}
		}

		all[planned.Cluster] = &backend{
			Backend:    planned,
			member:     fmt.Sprintf("%s@%d", nodeName, i),
			section:    section,
			driver:     cmp.Or(cloud.Config[section]["volume_driver"], cloud.Config["backend_defaults"]["volume_driver"]),
			configured: configured,
			sites:      slices.Concat([]string{fsm.DefaultBackendID}, targets),
			unmeasured: map[string]string{},
			images:     map[string]string{},
		}
	}
	return all
}

func (a *assessment) sortedBackends() []*backend {
	return slices.SortedFunc(maps.Values(a.backends), func(x, y *backend) int { return cmp.Compare(x.Cluster, y.Cluster) })
}

// checkNames rejects a mistyped option, which would otherwise give a wrong report without a sign.
func (a *assessment) checkNames() error {
	var sites, probeable []string
	for _, b := range a.backends {
		sites = append(sites, b.sites...)
		if b.configured && len(b.targets()) > 0 {
			probeable = append(probeable, b.section)
		}
	}
	err := cmp.Or(
		requireKnown("--compute-hosts", slices.Sorted(maps.Keys(a.ComputeHosts)), "the sites", sites),
		requireKnown("--ceph-keyring", slices.Sorted(maps.Keys(a.CephKeyrings)), "the sites", sites),
		requireKnown("--probe", slices.Sorted(maps.Keys(a.Probes)), "the replicated backends", probeable),
	)
	if err != nil || a.hostGroups == nil {
		return err
	}
	hosts := slices.Concat(slices.Collect(maps.Values(a.ComputeHosts))...)
	return requireKnown("--compute-hosts", hosts, "Nova's zones and aggregates", a.hostGroupNames())
}

func requireKnown(flag string, names []string, kind string, known []string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: %w %q: %s are: %s", flag, ErrUnknownName, name, kind, listNames(known))
		}
	}
	return nil
}

func listNames(names []string) string {
	return cmp.Or(strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", "), "none")
}
