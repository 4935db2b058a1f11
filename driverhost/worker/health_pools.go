package worker

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	defaultRatio = "20"

	maxPoolBytes = 512 << 10 // of the texts of all pools, so that they fit into a log entry
	maxFunction  = 4096      // bytes; placement refuses far less, so one that is cut does not pass for another
	maxFigures   = 6         // of one pool

	// Figures such as the load of an array never stand still, so those of an idle pool wait so long.
	figuresEvery = time.Minute
)

// poolsOf returns the pools of a measurement. It logs what placement will not honour, when that changes.
func (pr *placementReporter) poolsOf(stats *driverhost.Stats) []driverhost.Pool {
	pools, omitted := configured(stats, pr.svc.Pools)
	problem := ""
	if omitted > 0 {
		problem = fmt.Sprintf("%d pools get no volumes: they lack a name, or exceed %d pools or %d KiB of capabilities",
			omitted, fsm.MaxPools, maxPoolBytes>>10)
	}
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if problem != pr.poolProblem && problem != "" {
		pr.logger.Warn("placement ignores pools", "reason", problem)
	}
	pr.poolProblem = problem
	return pools
}

// configured returns the pools of a measurement under the configured settings, and how many the log
// cannot take. Ratio is empty if neither driver nor configuration asks for limits: volumes of
// earlier releases may exceed any default.
func configured(stats *driverhost.Stats, set driverhost.PoolSettings) (pools []driverhost.Pool, omitted int) {
	reported := slices.SortedFunc(slices.Values(stats.Pools), func(a, b driverhost.Pool) int {
		return cmp.Compare(a.Name, b.Name)
	})
	if len(reported) == 0 {
		reported = []driverhost.Pool{wholeBackend(stats)}
	}

	room := maxPoolBytes
	for _, p := range reported {
		p.Reserved = min(100, max(0, cmp.Or(set.Reserved, p.Reserved)))
		p.Filter = sanitizeFunction(cmp.Or(set.Filter, p.Filter))
		p.Goodness = sanitizeFunction(cmp.Or(set.Goodness, p.Goodness))
		p.Ratio = sanitizeLabel(cmp.Or(set.Ratio, p.Ratio))
		if len(stats.Pools) > 0 || p.Reserved > 0 {
			p.Ratio = cmp.Or(p.Ratio, defaultRatio)
		}

		// Count the pool's texts against the size of a log entry.
		room -= len(p.Name) + len(p.Ratio) + len(p.Filter) + len(p.Goodness)
		for _, offer := range offersOf(p.Offers) {
			room -= len(offer.Key) + len(offer.Value) + 8 // and their encoding
		}
		hasValidName := p.Name == sanitizeLabel(p.Name) && (p.Name != "" || len(reported) == 1)
		if room >= 0 && len(pools) < fsm.MaxPools && hasValidName {
			pools = append(pools, p)
		}
	}
	return pools, len(reported) - len(pools)
}

// wholeBackend returns the only pool of a driver that reports none. Such a driver may leave all figures zero.
func wholeBackend(stats *driverhost.Stats) driverhost.Pool {
	p := driverhost.Pool{TotalCapacityGiB: -1, FreeCapacityGiB: -1, ProvisionedGiB: cmp.Or(stats.ProvisionedGiB, -1)}
	if stats.TotalCapacityGiB != 0 {
		p.TotalCapacityGiB = stats.TotalCapacityGiB
		p.FreeCapacityGiB = stats.FreeCapacityGiB
	}
	p.Thin = stats.Thin || slices.Contains(stats.Offers["thin_provisioning_support"], "True")
	return p
}

// sanitizeFunction prepares the text of a filter or goodness function for the log.
func sanitizeFunction(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxFunction)], "")
}

// settingsOf returns pools as [fsm.Abilities] has them.
func settingsOf(pools []driverhost.Pool) (all []fsm.Pool) {
	for _, p := range pools {
		if p.Name != "" || p.PoolSettings != (driverhost.PoolSettings{}) {
			all = append(all, fsm.Pool{
				Name:         p.Name,
				Capabilities: offersOf(p.Offers),
				Reserved:     p.Reserved,
				Ratio:        p.Ratio,
				Filter:       p.Filter,
				Goodness:     p.Goodness,
			})
		}
	}
	return all
}

func amountOf(gib float64) fsm.Amount {
	switch {
	case gib > 1e15:
		return fsm.AmountInfinite
	case gib >= 0:
		return fsm.Amount(math.Round(gib * float64(fsm.OneGiB)))
	}
	return fsm.AmountUnknown
}

// noteSpace records a measurement, which is reported if the log has other figures. The argument before is the
// state from before the measurement, and told is the epoch that the driver had then. A measurement that a driver
// repeats with its old time is ignored, because it lacks the volumes that were created since.
func (pr *placementReporter) noteSpace(before *fsm.State, told uint64, stats *driverhost.Stats, pools []driverhost.Pool) {
	svc, _ := before.Service(pr.svc.Host)
	now := &fsm.ReportSpace{Host: pr.svc.Host, Epoch: told}

	for _, p := range pools {
		held := before.Allocation(svc.ClusterName(), p.Name)
		one := fsm.PoolSpace{
			Pool:        p.Name,
			Total:       amountOf(p.TotalCapacityGiB),
			Free:        amountOf(p.FreeCapacityGiB),
			Provisioned: amountOf(p.ProvisionedGiB),
			Thin:        p.Thin,
			Settled:     held.GiB - held.Pending,
			Journals:    journalSpace(before, svc.ClusterName(), p.Name, stats),
		}

		if one.Provisioned < 0 {
			one.Provisioned = fsm.Amount(one.Settled) * fsm.OneGiB
		}
		if pr.svc.Functions {
			one.Figures = figuresOf(p)
		}
		if one.Total != fsm.AmountUnknown || p.Name != "" || p.PoolSettings != (driverhost.PoolSettings{}) {
			now.Pools = append(now.Pools, one)
		}
	}

	pr.status.update(func(c *condition) {
		if !stats.At.Equal(c.measured) {
			c.space = now
			c.measured = stats.At
		}
	})
}

// figuresOf returns the figures that the functions of a pool read.
func figuresOf(p driverhost.Pool) (read []fsm.KeyValue) {
	for _, name := range slices.Sorted(maps.Keys(p.Figures)) {
		fits := name == sanitizeLabel(name) && len(read) < maxFigures
		if fits && readsVariable(p.Filter+" "+p.Goodness, "capabilities."+name) {
			read = append(read, fsm.KeyValue{Key: name, Value: sanitizeLabel(p.Figures[name])})
		}
	}
	return read
}

// readsVariable reports whether the text of a function mentions a variable.
func readsVariable(function, variable string) bool {
	isSeparator := func(r rune) bool { return r != '.' && r != '_' && !unicode.IsLetter(r) }
	return slices.Contains(strings.FieldsFunc(function, isSeparator), variable)
}

// owedSpace returns a report if the log's estimate of a pool is wrong, or nil. No report is due during a
// failover before its switch, so that none competes with the promotion.
func (c condition) owedSpace(s *fsm.State, svc *fsm.Service) fsm.Command {
	cl, _ := s.Cluster(svc.ClusterName())
	f, unfinished := s.Unfinished(cl.Name)
	beforeSwitch := unfinished && f.Phase != fsm.Switching
	if beforeSwitch || c.space == nil || c.space.Epoch != cl.Epoch {
		return nil
	}
	var last fsm.Space
	if svc.Space != nil && svc.Space.Epoch == cl.Epoch {
		last = *svc.Space
	}
	due := c.measured.Sub(last.At.Time()).Abs() >= figuresEvery
	if slices.EqualFunc(last.Pools, c.space.Pools, func(was, is fsm.PoolSpace) bool {
		waits := !due && was.Settled == is.Settled && len(was.Figures) == len(is.Figures)
		return predicts(was, is) && (waits || slices.EqualFunc(was.Figures, is.Figures, sameFigure))
	}) {
		return nil
	}
	return *c.space
}

// predicts reports whether an earlier measurement and the allocations since then give the new one,
// within half a GiB or a hundredth of the free space.
func predicts(was, is fsm.PoolSpace) bool {
	tolerance := max(fsm.OneGiB/2, is.Free/100)
	near := func(a, b fsm.Amount) bool { return a == b || (min(a, b) >= 0 && max(a-b, b-a) < tolerance) }
	was = was.With(is.Settled)
	return was.Pool == is.Pool && was.Thin == is.Thin &&
		near(was.Total, is.Total) && near(was.Free, is.Free) && near(was.Provisioned, is.Provisioned) &&
		near(was.Journals, is.Journals)
}

// sameFigure ignores fractions, as functions do.
func sameFigure(a, b fsm.KeyValue) bool {
	x, errA := strconv.ParseFloat(a.Value, 64)
	y, errB := strconv.ParseFloat(b.Value, 64)
	areNumbers := errA == nil && errB == nil
	return a == b || (a.Key == b.Key && areNumbers && math.Trunc(x) == math.Trunc(y))
}
