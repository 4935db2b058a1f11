package drills

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The metadata of a twin.
const keyCluster, keyDrill, keyOriginal = "lockstep:twin_cluster", "lockstep:twin_drill", "lockstep:twin_of"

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
		zone = "" // only volumes have it
	}

	for _, t := range a.run.Drill.Twins() {
		o := Order{
			Cluster: a.run.Cluster, Name: fmt.Sprintf("drill-%.8s-%.200s", a.run.ID, t.Name), Flavor: t.Flavor, Zone: zone, Network: a.run.Drill.Boot.Network,
			Metadata: map[string]string{keyCluster: a.run.Cluster, keyDrill: a.run.ID, keyOriginal: t.Server},
		}
		for _, d := range t.Disks {
			o.Disks = append(o.Disks, d.ID) //mutant:twin-boots-from-the-volume
		}
		if err := o.direct(plan, t); err != nil && t.ID == "" { // one that exists may have taken the last room
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// direct gives a test instance the host that its original would get, if the sites have hosts of their own.
func (o *Order) direct(plan instances.Plan, t fsm.Twin) error {
	if len(plan.AssumedLost) == 0 {
		return nil
	}
	i := slices.IndexFunc(plan.Servers, func(v instances.Verdict) bool { return v.ID == t.Server && v.NewHost != "" })
	if i < 0 {
		return fmt.Errorf("a failover would give server %.64q no host at the target, so its test instance gets no host either: see lockstep instances list", t.Name)
	}
	o.Host, o.Zone = plan.Servers[i].NewHost, plan.Servers[i].NewZone
	return nil
}
