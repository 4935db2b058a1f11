package drills

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The metadata keys of a test instance.
const (
	keyCluster  = "lockstep:twin_cluster"
	keyDrill    = "lockstep:twin_drill"
	keyOriginal = "lockstep:twin_of"
)

// Order describes a test instance to Nova.
type Order struct {
	Cluster, Name, Flavor string
	Zone, Host            string   // empty: any
	Network               string   // empty: none
	Disks                 []string // ids of volumes, the root first
	Metadata              map[string]string
}

// orders returns the order for each test instance.
func (a *attempt) orders(ctx context.Context) (all []Order, err error) {
	hosts, err := a.Compute.Hosts(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the compute hosts: %w", err)
	}

	state := a.Log.Applied()
	var plan instances.Plan
	if len(state.ComputeHosts(a.run.Cluster, a.run.Target)) > 0 { // a request to Nova cannot name an aggregate
		if plan, err = a.askNova(ctx, state); err != nil {
			return nil, fmt.Errorf("choose the hosts: %w", err)
		}
	}

	zone := state.Zone(a.run.Cluster, a.run.Target)
	if !slices.ContainsFunc(hosts, func(h instances.Host) bool { return h.Zone == zone }) {
		zone = "" // the zone exists only for volumes, and not in Nova
	}

	for _, t := range a.run.Drill.Twins() {
		o := Order{
			Cluster: a.run.Cluster, Name: fmt.Sprintf("drill-%.8s-%.200s", a.run.ID, t.Name),
			Flavor: t.Flavor, Zone: zone, Network: a.run.Drill.Boot.Network,
			Metadata: map[string]string{keyCluster: a.run.Cluster, keyDrill: a.run.ID, keyOriginal: t.Server},
		}
		for _, d := range t.Disks {
			o.Disks = append(o.Disks, d.ID) //mutant:twin-boots-from-the-volume
		}

		// A test instance that already exists needs no host, and may itself have taken the last capacity.
		if err := o.chooseHost(plan, t); err != nil && t.ID == "" {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// chooseHost gives a test instance the host that its original would get, if the sites have hosts of their own.
func (o *Order) chooseHost(plan instances.Plan, t fsm.Twin) error {
	if len(plan.AssumedLost) == 0 {
		return nil
	}
	i := slices.IndexFunc(plan.Servers, func(v instances.Verdict) bool { return v.ID == t.Server && v.NewHost != "" })
	if i < 0 {
		return fmt.Errorf("a failover would give server %.64q no host at the target, so its test instance gets no host either: see lockstep instances list", t.Name)
	}
	o.Host = plan.Servers[i].NewHost
	o.Zone = plan.Servers[i].NewZone
	return nil
}
