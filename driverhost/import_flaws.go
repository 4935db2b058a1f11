package driverhost

import (
	"context"
	"fmt"
	"slices"
)

// Inheritor is a driver with the capability Inherit.
type Inheritor interface {
	// Inherit checks volumes and snapshots that Cinder has made, and adds to each replicated
	// volume what a failover needs to promote it. Servers use the volumes meanwhile, and Cinder may
	// get them back, so it changes neither names nor data. The driver has been told the active site.
	Inherit(ctx context.Context, req InheritRequest) ([]Flaw, error)
}

// InheritRequest has some of the imported records. The volumes are described as in a call for
// one, and are at the active site or at that of their group.
type InheritRequest struct {
	Token     Token
	Volumes   []Volume
	Snapshots []Snapshot
}

// Flaw says that the storage does not confirm an imported record.
type Flaw struct {
	ID      string // of a volume or a snapshot of the request
	Kind    FlawKind
	Problem string // what is wrong and how to mend it, for people; the agent keeps 255 bytes
}

// FlawKind says what is wrong with an imported record.
type FlawKind string

// The kinds of flaws. Any other counts as FlawMissing.
const (
	FlawMissing      FlawKind = "missing"       // its site has no usable data
	FlawSize         FlawKind = "size"          // the data have another size
	FlawNotFollowing FlawKind = "not-following" // a failover would leave it behind
	FlawUnchecked    FlawKind = "unchecked"     // the driver cannot check what the problem names; it needs no ID, and stops no import
)

// flawsIn compares imported records with what a driver without Inherit has found.
func flawsIn(r FindResult, req InheritRequest) (flaws []Flaw, err error) {
	note := func(id string, kind FlawKind, problem string) {
		flaws = append(flaws, Flaw{ID: id, Kind: kind, Problem: problem})
	}
	for _, v := range req.Volumes {
		if slices.Contains(r.Unreached, v.Site) {
			return nil, fmt.Errorf("site %s: %w", v.Site, errNoAnswer)
		}
		if i := slices.IndexFunc(r.Volumes, func(f FoundVolume) bool { return f.ID == v.ID }); i < 0 {
			note(v.ID, FlawUnchecked, "whether volumes exist")
		} else if kind, problem := contradiction(r.Volumes[i], v); kind != "" {
			note(v.ID, kind, problem)
		}
		if v.Replicated {
			note(v.ID, FlawUnchecked, "whether replicas can be promoted")
		}
	}
	for _, sn := range req.Snapshots {
		if i := slices.IndexFunc(r.Snapshots, func(f FoundSnapshot) bool { return f.ID == sn.ID }); i < 0 {
			note(sn.ID, FlawUnchecked, "whether snapshots exist")
		} else if r.Snapshots[i].Absent {
			note(sn.ID, FlawMissing, "it is not at site "+sn.Volume.Site)
		}
	}
	return flaws, nil
}

func contradiction(f FoundVolume, v Volume) (kind FlawKind, problem string) {
	switch {
	case f.Site == "":
		return FlawMissing, "it is not at site " + v.Site
	case f.Site != v.Site:
		return FlawMissing, fmt.Sprintf("its newest data are at site %s, not at %s", f.Site, v.Site)
	case f.Closed:
		return FlawMissing, "it cannot be written at site " + v.Site
	case f.SizeGiB != 0 && f.SizeGiB != v.SizeGiB:
		return FlawSize, fmt.Sprintf("it has %d GiB at the storage, not %d", f.SizeGiB, v.SizeGiB)
	case v.Replicated && f.Replicated != nil && !*f.Replicated:
		return FlawNotFollowing, "the storage does not replicate it"
	case f.SizeGiB == 0:
		return FlawUnchecked, "the sizes of volumes"
	}
	return "", ""
}
