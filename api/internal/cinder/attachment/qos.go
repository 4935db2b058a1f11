package attachment

import (
	"math"
	"strconv"

	"github.com/lockstep-storage/lockstep/fsm"
)

// limitsOf returns the QoS specs that the hypervisor enforces for a volume, or nil.
func limitsOf(state *fsm.State, v *fsm.Volume) map[string]any {
	q, ok := state.QoSOfType(v.VolumeType)
	if !ok || q.Consumer == fsm.ConsumerBackEnd {
		return nil
	}
	limits := make(map[string]any, len(q.Specs))
	for _, spec := range q.Specs {
		limits[spec.Key] = spec.Value
	}
	for _, name := range []string{"read_iops_sec", "read_bytes_sec", "write_iops_sec", "write_bytes_sec", "total_iops_sec", "total_bytes_sec"} {
		scale(limits, name, max(v.Size, 1))
	}
	return limits
}

// scale replaces a limit per GiB, and its bounds, by the limit for a size.
func scale(limits map[string]any, name string, size int64) {
	each, ok := takeNumber(limits, name+"_per_gb")
	if !ok {
		return
	}
	limit := min(each, math.MaxInt64/size) * size
	if least, ok := takeNumber(limits, name+"_per_gb_min"); ok {
		limit = max(limit, least)
	}
	if most, ok := takeNumber(limits, name+"_max"); ok {
		limit = min(limit, most)
	}
	limits[name] = limit
}

// takeNumber removes a spec and returns its value, if that is a whole number and not negative.
func takeNumber(limits map[string]any, key string) (int64, bool) {
	text, _ := limits[key].(string)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, false
	}
	delete(limits, key)
	return n, true
}
