package scheduler

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
)

// Weight ranks a pool among others.
type Weight struct {
	Sum  float64 // of all weighers, as in Cinder; the greatest wins
	Cost float64 // about how much of Sum it loses with each GiB that other requests place there
}

// Weigh returns the weight of each pool. Each weigher spreads the pools from 0 to its multiplier.
func (rules *Rules) Weigh(pools []*Pool, r *Request) []Weight {
	weights := make([]Weight, len(pools))
	if len(pools) < 2 {
		return weights
	}

	for _, name := range rules.Weighers {
		values, slopes := make([]float64, len(pools)), make([]float64, len(pools))
		for i, p := range pools {
			values[i], slopes[i] = rules.measure(name, p, r)
		}
		replaceInfinite(values)

		least, span, multiplier := slices.Min(values), slices.Max(values)-slices.Min(values), rules.multiplier(name)
		for i, v := range values {
			if span > 0 {
				weights[i].Sum += multiplier * ((v - least) / span)
			}
			if step := math.Abs(slopes[i]) * float64(r.GiB); step > 0 { // one volume spreads equal pools so far
				weights[i].Cost -= multiplier * slopes[i] / max(span, step)
			}
		}
	}
	return weights
}

func (rules *Rules) multiplier(weigher string) float64 {
	switch weigher {
	case CapacityWeigher:
		return rules.CapacityMultiplier
	case AllocatedWeigher:
		return rules.AllocatedMultiplier
	case NumberWeigher:
		return rules.NumberMultiplier
	}
	return 1
}

// measure returns what a weigher sees in a pool, and how each further GiB changes that.
func (rules *Rules) measure(weigher string, p *Pool, r *Request) (value, slope float64) {
	switch weigher {
	case CapacityWeigher:
		if p.known() {
			return p.virtualFree(r), -1
		}
		if rules.CapacityMultiplier > 0 { // either way, a pool without figures comes last
			return -1, 0
		}
		return math.Inf(1), 0
	case AllocatedWeigher:
		return float64(p.GiB), 1
	case NumberWeigher:
		return float64(p.Volumes), 1 / float64(max(1, r.GiB))
	case GoodnessWeigher:
		return p.goodness(r), 0
	}
	sum := sha256.Sum256([]byte(r.ID + " " + p.ID)) // chance, but the same on every node
	return float64(binary.BigEndian.Uint32(sum[:])), 0
}

// replaceInfinite puts infinite values as far above the others as Cinder does.
func replaceInfinite(values []float64) {
	above := 0.0
	if finite := slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return math.IsInf(v, 1) }); len(finite) > 0 {
		above = slices.Max(finite) + cmp.Or(100*(slices.Max(finite)-slices.Min(finite)), 10000)
	}
	for i, v := range values {
		if math.IsInf(v, 1) {
			values[i] = above
		}
	}
}
