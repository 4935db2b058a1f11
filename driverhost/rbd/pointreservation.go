//go:build ceph

package rbd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// reservationsObject is in the pool of volumes. Its map has an entry for each return to a recovery point whose writes
// Ceph's statistics may lack. A key is the entry's expiry in Unix seconds, a dot and a random id. The value has the
// amounts by the name of their limit.
const reservationsObject = "lockstep.reservations"

const (
	// reservationLifetime outlasts the next renewal, and the delay of Ceph's statistics after that. So an entry is
	// never released, and that of a killed driver needs no clean-up.
	reservationLifetime = 30 * time.Second
	reservationRenewal  = 5 * time.Second
	// maxClockSkew keeps the entries of a member whose clock is far ahead from blocking the capacity until then.
	maxClockSkew = 10 * time.Minute
	// reservationPoll is the longest pause of a return that waits for others.
	reservationPoll = 4 * time.Second
)

// reservation keeps the returns of all members from counting on the same free capacity.
type reservation struct {
	p      *pool
	growth []poolGrowth

	mu      sync.Mutex
	key     string // of its entry, or empty
	written time.Time
}

// withReservation calls do once the site has the capacity for some growth. It returns an error with ENOSPC if even
// the free capacity is too small, and waits if only the reservations of other returns are in the way.
func (d *Driver) withReservation(ctx context.Context, req driverhost.PointRequest, growth []poolGrowth, do func(*reservation) error) error {
	s, err := d.site(req.Site)
	if err != nil {
		return err
	}
	return s.withPool(ctx, func(p *pool) error {
		r := &reservation{p: p, growth: growth}
		for {
			granted, err := r.try()
			if errors.Is(err, syscall.ENOSPC) {
				d.refused.remember(req, growth)
			}
			if err != nil {
				return err
			}
			if granted {
				return do(r)
			}

			// Only a return that writes renews its entry, so the wait is progress. The pause is random, because
			// simultaneous returns can refuse each other.
			driverhost.ReportProgress(ctx)
			if err := sleep.For(ctx, rand.N(reservationPoll)); err != nil {
				return err
			}
		}
	})
}

// try reports whether the capacity is reserved. It writes its entry before it reads the others, so of two
// simultaneous returns, at least one counts the other.
func (r *reservation) try() (granted bool, err error) {
	demands, err := r.p.fittingDemands(r.growth)
	if err != nil || len(demands) == 0 {
		return err == nil, err
	}

	if err := r.write(demands); err != nil {
		return false, err
	}
	reserved, obsolete, err := r.readOthers()
	if err != nil {
		return false, err
	}
	granted = !slices.ContainsFunc(demands, func(demand driverhost.ReturnDemand) bool {
		demand.Free -= min(reserved[demand.Limit], demand.Free)
		return !demand.Fits()
	})

	if !granted {
		obsolete = append(obsolete, r.key)
		r.key = ""
	}
	if len(obsolete) == 0 {
		return granted, nil
	}
	return granted, r.change(func(op *rados.WriteOp) { op.RmOmapKeys(obsolete) })
}

// write replaces the reservation's entry with one that expires later.
func (r *reservation) write(demands []driverhost.ReturnDemand) error {
	amounts := map[string]uint64{}
	for _, demand := range demands {
		amounts[demand.Limit] = demand.Needed
	}
	value, err := json.Marshal(amounts)
	if err != nil {
		return err
	}

	previous := r.key
	r.written = time.Now()
	r.key = fmt.Sprintf("%d.%x", r.written.Add(reservationLifetime).Unix(), rand.Uint64())
	return r.change(func(op *rados.WriteOp) {
		op.SetOmap(map[string][]byte{r.key: value})
		if previous != "" {
			op.RmOmapKeys([]string{previous})
		}
	})
}

func (r *reservation) change(do func(*rados.WriteOp)) error {
	if err := r.p.writeRecord(reservationsObject, do); err != nil {
		return fmt.Errorf("write %s: %w", reservationsObject, err)
	}
	return nil
}

// readOthers returns the sum of the other entries for each limit, and the keys of those that have expired or
// cannot be read.
func (r *reservation) readOthers() (reserved map[string]uint64, obsolete []string, err error) {
	entries, err := r.p.readOmap(reservationsObject)
	delete(entries, r.key)
	reserved = map[string]uint64{}
	for key, value := range entries {
		seconds, _, _ := strings.Cut(key, ".")
		expiry, _ := strconv.ParseInt(seconds, 10, 64) // 0 has expired
		left := time.Until(time.Unix(expiry, 0))
		var amounts map[string]uint64
		if left < 0 || left > maxClockSkew || json.Unmarshal([]byte(value), &amounts) != nil {
			obsolete = append(obsolete, key)
			continue
		}
		for limit, amount := range amounts {
			reserved[limit] += amount
		}
	}
	return reserved, obsolete, err
}

// renew precedes each write, and costs requests only now and then. Servers and other backends reserve nothing, so
// it also stops a return once they have taken half of the capacity that was to stay free.
func (r *reservation) renew() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.key == "" || time.Since(r.written) < reservationRenewal {
		return nil
	}

	demands, err := r.p.demandsOf(r.growth)
	if err != nil {
		return err
	}
	for _, demand := range demands {
		if demand.Free < demand.Spared()/2 {
			return demand.Check()
		}
	}
	return r.write(demands)
}
