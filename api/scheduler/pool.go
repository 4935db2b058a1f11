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

// defaultRatio is Cinder's, and also where auto begins.
const defaultRatio = 20

func gib(a fsm.Amount) float64 { return float64(a) / float64(fsm.OneGiB) }

// known reports whether both size and free space are numbers.
func (p *Pool) known() bool { return p.Space.Total >= 0 && p.Space.Free >= 0 }

// ratio returns that of over-subscription. With auto it follows the measurement alone, or a burst
// would raise its own limit.
func (p *Pool) ratio() float64 {
	switch fixed, err := strconv.ParseFloat(p.Ratio, 64); {
	case !p.Space.Thin || !p.known():
		return 1
	case p.Ratio == "auto" && p.Space.Provisioned > 0:
		return 1 + gib(p.Space.Provisioned)/(max(0, gib(p.Space.Total)-gib(p.Space.Free))+1)
	case err == nil && fixed > 0:
		return min(fixed, 1e9)
	}
	return defaultRatio
}

// virtualFree returns the GiB that a pool with known figures can still promise.
func (p *Pool) virtualFree(r *Request) float64 {
	now := p.Space.With(p.GiB)
	usable := gib(now.Total) - math.Floor(gib(now.Total)*(float64(p.Reserved)/100))
	free := min(gib(now.Free), usable-gib(now.Provisioned))
	if now.Thin && !r.thick() {
		free = float64(usable*p.ratio()) - gib(now.Provisioned)
	}
	return math.Round(free*100) / 100
}

// VirtualFree returns the GiB that a pool with known figures can still promise to a type without extra specs.
func (p *Pool) VirtualFree() float64 { return p.virtualFree(&Request{}) }

// Unlimited is the room of a pool whose space limits nothing.
const Unlimited = math.MaxInt64

// Room returns how many GiB a pool can take of volumes like the requested one. If that is zero
// however empty the pool is, it says why.
func (p *Pool) Room(r *Request) (room int64, why string) {
	switch s := p.Space; {
	case p.Ratio == "" || s.Free < 0 || s.Total < 0 && p.Reserved == 0:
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
