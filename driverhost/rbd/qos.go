//go:build ceph

package rbd

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// qosSpec matches the QoS specs that librbd can enforce.
var qosSpec = regexp.MustCompile(`^(total|read|write)_(iops|bytes)_sec(_max)?$`)

// limitsOf returns the QoS specs of a type as metadata of an image, which its clients obey.
func limitsOf(t driverhost.VolumeType) map[string]string {
	words := strings.NewReplacer("total_", "", "bytes", "bps", "sec_max", "burst", "sec", "limit")
	limits := map[string]string{}
	for spec, value := range t.QoS {
		if qosSpec.MatchString(spec) {
			limits["conf_rbd_qos_"+words.Replace(spec)] = value
		}
	}
	return limits
}

// setLimits gives an image the limits of a type.
func setLimits(image *rbd.Image, t driverhost.VolumeType) error {
	for key, value := range limitsOf(t) {
		if err := image.SetMetadata(key, value); err != nil {
			return fmt.Errorf("set %s of %s to %q: %w", key, image.GetName(), value, err)
		}
	}
	return nil
}

// dropLimits removes the limits that only an image's earlier type has. Those that an operator has
// added stay.
func dropLimits(image *rbd.Image, earlier, now driverhost.VolumeType) error {
	kept := limitsOf(now)
	for key := range limitsOf(earlier) {
		if _, ok := kept[key]; ok {
			continue
		}
		if err := image.RemoveMetadata(key); err != nil && cephCode(err) != codeNotFound {
			return fmt.Errorf("remove %s of %s: %w", key, image.GetName(), err)
		}
	}
	return nil
}
