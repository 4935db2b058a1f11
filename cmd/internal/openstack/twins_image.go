package openstack

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Tenants choose the properties of their images, and the log holds those of each twin.
const (
	maxTwinProperties = 64
	maxPropertyBytes  = 128
)

// twinProperties returns the image properties that shape the machine of a server, such as its firmware.
// Nova's own record comes first, because the image may have been changed or deleted since.
func (n *Nova) twinProperties(ctx context.Context, server, image string) ([]fsm.Property, error) {
	all, err := n.imageInNova(ctx, server)
	if all == nil && (err == nil || Final(err)) && n.glance.isKnown(ctx) { // a Nova before 2025.1
		all, err = n.imageInGlance(ctx, image)
	}
	if err != nil && !Final(err) { // after a refusal they stay unknown, and most guests boot without
		return nil, fmt.Errorf("read the properties of image %s: %w", image, err)
	}

	var properties []fsm.Property
	for _, key := range slices.Sorted(maps.Keys(all)) {
		value, _ := all[key].(string)
		if value != "" && shapesMachine(key) && len(key)+len(value) <= maxPropertyBytes {
			properties = append(properties, fsm.Property{Key: key, Value: value})
		}
	}
	return properties[:min(len(properties), maxTwinProperties)], nil
}

// shapesMachine tells such properties from those about the image's data, such as its signature or the
// snapshots from which Nova would create further volumes.
func shapesMachine(key string) bool {
	scope, _, _ := strings.Cut(strings.Replace(key, ":", "_", 1), "_")
	switch scope {
	case "hw", "trait", "architecture":
		return true
	case "os":
		return !strings.HasPrefix(key, "os_hash_") && !strings.HasPrefix(key, "os_glance_")
	}
	return key == "vm_mode" || key == "img_hide_hypervisor_id"
}
