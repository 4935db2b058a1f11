// Package scheduler has the arithmetic of Cinder's scheduler: which pools can take a request, and
// which of them is the best. It is pure.
package scheduler

import "slices"

// The filters, by Cinder's names.
const (
	ZoneFilter         = "AvailabilityZoneFilter"
	CapacityFilter     = "CapacityFilter"
	CapabilitiesFilter = "CapabilitiesFilter"
	DriverFilter       = "DriverFilter"
	SameFilter         = "SameBackendFilter"
	DifferentFilter    = "DifferentBackendFilter"
	LocalityFilter     = "InstanceLocalityFilter"
	QueryFilter        = "JsonFilter"
)

// The weighers, by Cinder's names.
const (
	CapacityWeigher  = "CapacityWeigher"
	AllocatedWeigher = "AllocatedCapacityWeigher"
	NumberWeigher    = "VolumeNumberWeigher"
	GoodnessWeigher  = "GoodnessWeigher"
	ChanceWeigher    = "ChanceWeigher"
)

// Filters returns the names of all filters.
func Filters() []string {
	return []string{ZoneFilter, CapacityFilter, CapabilitiesFilter, DriverFilter, SameFilter, DifferentFilter, LocalityFilter, QueryFilter}
}

// Weighers returns the names of all weighers.
func Weighers() []string {
	return []string{CapacityWeigher, AllocatedWeigher, NumberWeigher, GoodnessWeigher, ChanceWeigher}
}

// MaxMultiplier keeps weights within the numbers of a log entry.
const MaxMultiplier = 1_000_000

// Rules are the settings of a deployment. A negative multiplier prefers the pool with less.
type Rules struct {
	Filters  []string `yaml:"filters"`
	Weighers []string `yaml:"weighers"`

	CapacityMultiplier  float64 `yaml:"capacity_weight_multiplier"`
	AllocatedMultiplier float64 `yaml:"allocated_capacity_weight_multiplier"`
	NumberMultiplier    float64 `yaml:"volume_number_multiplier"`
}

// DefaultRules returns Cinder's defaults.
func DefaultRules() Rules {
	return Rules{
		Filters: []string{ZoneFilter, CapacityFilter, CapabilitiesFilter}, Weighers: []string{CapacityWeigher},
		CapacityMultiplier: 1, AllocatedMultiplier: -1, NumberMultiplier: -1,
	}
}

// Has reports whether a filter or a weigher is in use.
func (rules *Rules) Has(name string) bool {
	return slices.Contains(rules.Filters, name) || slices.Contains(rules.Weighers, name)
}
