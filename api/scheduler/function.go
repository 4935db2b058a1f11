package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/scheduler/formula"
	"github.com/lockstep-storage/lockstep/fsm"
)

const protocol = "storage_protocol"

// Protocols returns a storage protocol with the other spellings that Cinder accepts for it.
func Protocols(names []string) []string {
	all := slices.Clone(names)
	for _, same := range [][]string{{"iSCSI", "iscsi"}, {"FC", "fibre_channel", "fc"}, {"NFS", "nfs"}, {"NVMe-oF", "NVMeOF", "nvmeof"}} {
		if len(names) == 1 && slices.Contains(same, names[0]) {
			all = append(all, slices.DeleteFunc(same, func(name string) bool { return name == names[0] })...)
		}
	}
	return all
}

// Figures returns a pool's capacity and settings under Cinder's names, with what was placed since
// the measurement.
func (p *Pool) Figures() map[string]any {
	now := p.Space.With(p.GiB)
	all := map[string]any{
		"total_capacity_gb": shown(now.Total), "free_capacity_gb": shown(now.Free), "provisioned_capacity_gb": shown(now.Provisioned),
		"allocated_capacity_gb": p.GiB, "reserved_percentage": p.Reserved,
	}
	if p.Ratio != "" {
		all["max_over_subscription_ratio"] = p.Ratio
	}
	return all
}

func shown(a fsm.Amount) any {
	switch {
	case a == fsm.AmountInfinite:
		return "infinite"
	case a < 0:
		return "unknown"
	}
	return gib(a)
}

// typed undoes how the log holds the booleans and numbers of drivers.
func typed(text string) any {
	if text == "True" || text == "False" {
		return text == "True"
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && text[0] <= '9' {
		return f
	}
	return text
}

// capabilities returns what a driver has reported. It leaves out those with several values.
func (p *Pool) capabilities() map[string]any {
	all := map[string]any{"total_volumes": p.Volumes}
	for name, values := range p.Offers {
		if len(values) == 1 {
			all[name] = typed(values[0])
		}
	}
	for _, kv := range p.Space.Figures {
		all[kv.Key] = typed(kv.Value)
	}
	maps.Copy(all, p.Figures())
	maps.Copy(all, p.identity())
	return all
}

func (p *Pool) identity() map[string]any {
	all := map[string]any{}
	for _, name := range []string{"volume_backend_name", "vendor_name", "driver_version", protocol} {
		if first := cmp.Or(p.Offers[name]...); first != "" {
			all[name] = first
		}
	}
	return all
}

// stats returns what Cinder's scheduler keeps about a pool.
func (p *Pool) stats() map[string]any {
	all := p.Figures()
	maps.Copy(all, p.identity())
	maps.Copy(all, map[string]any{
		"host": p.Host, "backend_id": p.ID, "cluster_name": p.ID, "pool_name": cmp.Or(p.Offers["pool_name"]...),
		"max_over_subscription_ratio": p.ratio(), "thin_provisioning_support": p.Space.Thin,
	})
	for _, name := range []string{"QoS_support", "thick_provisioning_support", "multiattach"} {
		all[name] = slices.Contains(p.Offers[name], "True")
	}
	return all
}

func texts(pairs []fsm.KeyValue) map[string]any {
	all := map[string]any{}
	for _, kv := range pairs {
		all[kv.Key] = kv.Value
	}
	return all
}

// evaluate returns the values of a function for each spelling of the pool's protocol that gives
// one, and the last error.
func (p *Pool) evaluate(function string, r *Request) (values []formula.Value, err error) {
	f, err := formula.Parse(function)
	if err != nil {
		return nil, err
	}
	scopes := map[string]map[string]any{"stats": p.stats(), "capabilities": p.capabilities(), "volume": r.Volume, "extra": texts(r.Extra), "qos": texts(r.QoS)}
	for _, name := range Protocols(p.Offers[protocol]) {
		scopes["stats"][protocol], scopes["capabilities"][protocol] = name, name
		if v, failed := f.Eval(func(scope, name string) any { return scopes[scope][name] }); failed != nil {
			err = failed
		} else {
			values = append(values, v)
		}
	}
	return values, err
}

// Admits reports whether a pool's filter_function passes a request. The error says why it has no
// value. A pool that awaits its measurement passes then, so that it serves right after a failover.
func (p *Pool) Admits(r *Request) (bool, error) {
	if p.Filter == "" {
		return true, nil
	}
	values, err := p.evaluate(p.Filter, r)
	if slices.ContainsFunc(values, formula.Value.True) || values == nil && !p.Measured {
		return true, nil
	}
	return false, err
}

// goodness returns 0 for a function that fails, or leaves the range from 0 to 100.
func (p *Pool) goodness(r *Request) (best float64) {
	values, _ := p.evaluate(cmp.Or(p.Goodness, "0"), r)
	for _, v := range values {
		switch v := v.Plain().(type) {
		case bool:
			if v {
				best = 100
			}
		case float64:
			if v > best && v <= 100 {
				best = v
			}
		}
	}
	return best
}
