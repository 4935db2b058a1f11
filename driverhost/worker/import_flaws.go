package worker

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// flawsIn compares imported records with what a driver without Inherit has found.
func flawsIn(r driverhost.FindResult, req driverhost.InheritRequest) (flaws []driverhost.Flaw, err error) {
	note := func(id string, kind driverhost.FlawKind, problem string) {
		flaws = append(flaws, driverhost.Flaw{ID: id, Kind: kind, Problem: problem})
	}

	for _, v := range req.Volumes {
		if slices.Contains(r.Unreached, v.Site) {
			return nil, fmt.Errorf("site %s: %w", v.Site, errNoAnswer)
		}
		if i := slices.IndexFunc(r.Volumes, func(f driverhost.FoundVolume) bool { return f.ID == v.ID }); i < 0 {
			note(v.ID, driverhost.FlawUnchecked, "whether volumes exist")
		} else if kind, problem := contradiction(r.Volumes[i], v); kind != "" {
			note(v.ID, kind, problem)
		}
		if v.Replicated {
			note(v.ID, driverhost.FlawUnchecked, "whether replicas can be promoted")
		}
	}

	for _, sn := range req.Snapshots {
		if i := slices.IndexFunc(r.Snapshots, func(f driverhost.FoundSnapshot) bool { return f.ID == sn.ID }); i < 0 {
			note(sn.ID, driverhost.FlawUnchecked, "whether snapshots exist")
		} else if r.Snapshots[i].Absent {
			note(sn.ID, driverhost.FlawMissing, "it is not at site "+sn.Volume.Site)
		}
	}
	return flaws, nil
}

func contradiction(f driverhost.FoundVolume, v driverhost.Volume) (kind driverhost.FlawKind, problem string) {
	switch {
	case f.Site == "":
		return driverhost.FlawMissing, "it is not at site " + v.Site
	case f.Site != v.Site:
		return driverhost.FlawMissing, fmt.Sprintf("its newest data are at site %s, not at %s", f.Site, v.Site)
	case f.Closed:
		return driverhost.FlawMissing, "it cannot be written at site " + v.Site
	case f.SizeGiB != 0 && f.SizeGiB != v.SizeGiB:
		return driverhost.FlawSize, fmt.Sprintf("it has %d GiB at the storage, not %d", f.SizeGiB, v.SizeGiB)
	case v.Replicated && f.Replicated != nil && !*f.Replicated:
		return driverhost.FlawNotFollowing, "the storage does not replicate it"
	case f.SizeGiB == 0:
		return driverhost.FlawUnchecked, "the sizes of volumes"
	}
	return "", ""
}
