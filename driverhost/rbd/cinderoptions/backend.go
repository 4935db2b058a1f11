package cinderoptions

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
)

// Backend is the meaning of a backend's options.
//
// It leaves out RBDDriver's timeouts and retries, because the Ceph driver has its own, which fit the
// leases. Like Cinder, it ignores the options that RBDDriver does not know.
type Backend struct {
	Layout

	MaxCloneDepth       int  // ancestors of a clone; 0 means that every copy is a full copy
	FlattenFromSnapshot bool // a volume that is made from a snapshot is a full copy
	ObjectOrder         int  // new images have objects of 2^ObjectOrder bytes
	SharedPool          bool // the pool also has other images, which count as provisioned

	// The block sizes that guests see, in bytes. They are empty if the options name none.

	PhysicalBlockSize string
	LogicalBlockSize  string

	// The following are for placement.

	Reserved     int64  // reserved_percentage
	Ratio        string // max_over_subscription_ratio
	Filter       string // filter_function
	Goodness     string // goodness_function
	Capabilities map[string][]string
}

// UnservedError means that the options are valid, but only Cinder's own RBDDriver can serve them.
type UnservedError struct {
	Reason string // a sentence without its period

	DefersDeletion bool // the setting is enable_deferred_deletion, which volume retention replaces
}

// Error implements error.
func (e *UnservedError) Error() string {
	return e.Reason + ": remove that setting, or run Cinder's plain RBDDriver: change the driver to driver.py, and add the option identities"
}

// Parse reads the options of a backend, a JSON object in the form that driver.py takes. It returns an
// [UnservedError] for options with an effect that the Ceph driver lacks.
func Parse(options []byte) (Backend, error) {
	v, err := decode(options)
	if err != nil {
		return Backend{}, fmt.Errorf("options: %w", err)
	}
	v.refuseUnserved()
	v.refuseNative()
	v.checkDevices()

	const mibOrder = 20
	b := Backend{
		Layout:              ReadLayout(v.backend, v.common, v.devices()),
		MaxCloneDepth:       max(0, v.integer("rbd_max_clone_depth", 5, math.MinInt32, math.MaxInt32)),
		FlattenFromSnapshot: v.boolean("rbd_flatten_volume_from_snapshot", false),
		ObjectOrder:         mibOrder + bits.Len(uint(v.integer("rbd_store_chunk_size", 4, 1, 32))) - 1,
		SharedPool:          !v.boolean("rbd_exclusive_cinder_pool", true),
		Reserved:            int64(v.integer("reserved_percentage", 0, 0, 100)),
		Ratio:               cmp.Or(v.backend("max_over_subscription_ratio"), "20.0"),
		Filter:              v.backend("filter_function"),
		Goodness:            v.backend("goodness_function"),
	}
	b.PhysicalBlockSize, b.LogicalBlockSize = v.blockSizes()
	b.Capabilities = v.offers(&b)
	if v.err != nil {
		return Backend{}, fmt.Errorf("options: %w", v.err)
	}
	return b, nil
}

func (v *values) refuseUnserved() {
	var reason string
	var defersDeletion bool
	switch class := v.backend("volume_driver"); {
	case class != "" && class != Class:
		reason = fmt.Sprintf("volume_driver is %.128q, but %s loads no code of Cinder", class, Wrapper)
	case len(v.Devices) > 1:
		reason = fmt.Sprintf("replication_device has %d targets, but %s supports only one", len(v.Devices), Wrapper)
	case v.boolean("enable_deferred_deletion", false):
		reason = "enable_deferred_deletion is true, but " + Wrapper + " defers deletions only through volume retention"
		defersDeletion = true
	case !v.boolean("report_dynamic_total_capacity", true):
		reason = "report_dynamic_total_capacity is false, but " + Wrapper + " always reports the used plus the free space"
	default:
		return
	}
	v.fail("%w", &UnservedError{Reason: reason, DefersDeletion: defersDeletion})
}

// refuseNative refuses the options of lockstep-driver-rbd, or an operator would believe that they apply.
func (v *values) refuseNative() {
	for _, name := range []string{"sites", "mirroring", "nova_pool", "full_copies"} {
		if v.own[name] != nil {
			v.fail("%s is not an option of %s: remove it, or change the backend to lockstep-driver-rbd and its options", name, Wrapper)
		}
	}
}

func (v *values) checkDevices() {
	for _, device := range v.devices() {
		if id := device("backend_id"); id == "" || id == primary {
			v.fail("replication_device: backend_id is %q: set it to the name in the backend's targets", id)
		}
	}
}

func (v *values) blockSizes() (physical, logical string) {
	switch geometry := v.backend("disk_geometry"); geometry {
	case "":
	case "512":
		return "512", "512"
	case "512e":
		return "4096", "512"
	case "4k":
		return "4096", "4096"
	default:
		v.fail("disk_geometry: %q is not allowed: use 512, 512e or 4k", geometry)
	}
	return "", ""
}

// private matches the capabilities that stay out of the log, which every node can read. PRIVATE in
// driverhost/cinder/offers.py does the same for Cinder's drivers.
var private = regexp.MustCompile(`timestamp|_function$|^location_info$|pass|secret|token`)

// offers returns the capabilities that RBDDriver reports, so that volume types and functions keep matching.
func (v *values) offers(b *Backend) map[string][]string {
	const driverVersion = "1.3.0"
	name := cmp.Or(v.backend("volume_backend_name"), "RBD")
	replicates := len(b.Sites) > 1
	all := map[string][]string{
		"volume_backend_name":         {name},
		"pool_name":                   {name},
		"vendor_name":                 {"Open Source"},
		"storage_protocol":            {"ceph"},
		"driver_version":              {driverVersion},
		"reserved_percentage":         {strconv.FormatInt(b.Reserved, 10)},
		"max_over_subscription_ratio": {b.Ratio},
		"replication_enabled":         {pythonBool(replicates)},
	}

	if replicates {
		all["replication_targets"] = slices.Sorted(maps.Keys(b.Sites))
	}

	for key, values := range v.capabilities("extra_capabilities") {
		if !private.MatchString(key) {
			all[key] = values
		}
	}
	return all
}
