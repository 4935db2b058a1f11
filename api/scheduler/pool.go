package scheduler

import (
	"math"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Pool is what the scheduler knows about a pool.
type Pool struct {
	fsm.Pool

	ID, Host     string // cluster@backend#pool, and the same with the service that would create a volume
	Zone         string
	Offers       map[string][]string // capabilities, with booleans as True and False
	Space        fsm.PoolSpace       // as measured
	Measured     bool                // false: all figures are unknown for now
	Volumes, GiB int64               // that are allocated in it
}

// Request is what a pool is judged for.
type Request struct {
	ID         string // of the volume or group
	GiB        int64  // of further space
	Volume     map[string]any
	Extra, QoS []fsm.KeyValue // of its type
}

func (r *Request) thick() bool {
	return slices.Contains(r.Extra, fsm.KeyValue{Key: "provisioning:type", Value: "thick"})
}

// defaultRatio is Cinder's default max_over_subscription_ratio. It also applies with "auto" while a pool is empty.
const defaultRatio = 20

func gib(a fsm.Amount) float64 { return float64(a) / float64(fsm.OneGiB) }

// known reports whether both size and free space are numbers.
func (p *Pool) known() bool { return p.Space.Total >= 0 && p.Space.Free >= 0 }

// ratio returns the pool's over-subscription ratio. With "auto", it depends only on the last measurement.
// If it counted the volumes placed since, a burst of requests would raise its own limit.
func (p *Pool) ratio() float64 {
	if !p.Space.Thin || !p.known() {
		return 1
	}
	if p.Ratio == "auto" && p.Space.Provisioned > 0 {
		used := max(0, gib(p.Space.Total)-gib(p.Space.Free))
		return 1 + gib(p.Space.Provisioned)/(used+1)
	}
	if fixed, err := strconv.ParseFloat(p.Ratio, 64); err == nil && fixed > 0 {
		return min(fixed, 1e9)
	}
	return defaultRatio
}

// virtualFree returns the GiB that can still be provisioned in a pool with known figures, to two decimals.
func (p *Pool) virtualFree(r *Request) float64 {
	now := p.Space.With(p.GiB)
	usable := gib(now.Total) - math.Floor(gib(now.Total)*(float64(p.Reserved)/100))
	free := min(gib(now.Free), usable-gib(now.Provisioned))
	if now.Thin && !r.thick() {
		free = float64(usable*p.ratio()) - gib(now.Provisioned)
	}
	return math.Round(free*100) / 100
}

// VirtualFree returns the GiB that a type without extra specs can still provision in a pool with known figures.
func (p *Pool) VirtualFree() float64 { return p.virtualFree(&Request{}) }

// Unlimited is the capacity of a pool whose space limits nothing.
const Unlimited = math.MaxInt64

// Room returns the remaining capacity of a pool for volumes like the requested one, in GiB. If that would be
// zero even for an empty pool, it says why.
func (p *Pool) Room(r *Request) (room int64, why string) {
	s := p.Space // a negative figure is unknown or infinite
	switch {
	case p.Ratio == "", s.Free < 0, s.Total < 0 && p.Reserved == 0:
		return Unlimited, ""
	case s.Total < 0:
		return 0, "reserves a share of a size that is unknown"
	case s.Total == 0:
		return 0, "reports a size of 0"
	case p.ratio() < 1 && !r.thick():
		return 0, "has a max_over_subscription_ratio below 1"
	}
	return int64(min(max(0, p.virtualFree(r)), 1e18)), ""
}
