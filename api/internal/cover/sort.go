package cover

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Orders returns the values of [client.ProtectionQuery].Sort, without the reversed ones.
func Orders() []string {
	return []string{client.SortByRisk, client.SortByLag, client.SortByName, client.SortBySize}
}

// sortKey is what the orders compare of a volume or an instance.
type sortKey struct {
	id, name string
	rank     int
	lag      time.Duration // the longest possible one if unknown
	size     int64
}

func (a *sortKey) compare(b *sortKey, order string) int {
	switch order {
	case client.SortByRisk:
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.lag, a.lag))
	case client.SortByLag:
		return cmp.Compare(b.lag, a.lag)
	case client.SortBySize:
		return cmp.Compare(b.size, a.size)
	}
	return 0
}

// sortBy orders rows as a value of [client.ProtectionQuery].Sort says.
func sortBy[T any](rows []T, sort string, keyOf func(T) *sortKey) {
	order, reversed := strings.CutPrefix(sort, "-")
	slices.SortFunc(rows, func(one, other T) int {
		a := keyOf(one)
		b := keyOf(other)
		return cmp.Or(a.compare(b, order), strings.Compare(a.name, b.name), strings.Compare(a.id, b.id))
	})
	if reversed {
		slices.Reverse(rows)
	}
}

// pageOf returns up to size rows, after the first ones.
func pageOf[T any](rows []T, offset uint64, size int) []T {
	rows = rows[min(offset, uint64(len(rows))):]
	return rows[:min(len(rows), size)]
}

// addSorted fills a page in the query's order. Its marker counts the rows before it, so a volume whose
// place changes between two pages may be missed or repeated.
func (c *Census) addSorted(page *client.VolumeProtections, marker uint64) {
	var keys []*sortKey
	for v, e := range c.listed(0) {
		key := &sortKey{id: v.ID, name: strings.ToLower(explain.VolumeName(v)), rank: rank(verdictOf(e.Cause)), lag: e.Lag, size: v.Size}
		if e.RecoveryPoint.IsZero() {
			key.lag = math.MaxInt64
		}
		keys = append(keys, key)
	}
	sortBy(keys, c.Query.Sort, func(key *sortKey) *sortKey { return key })

	page.TotalVolumes = len(keys)
	shown := pageOf(keys, marker, c.pageSize())
	if next := marker + uint64(len(shown)); next < uint64(len(keys)) {
		page.NextVolumes = strconv.FormatUint(next, 10)
	}
	for _, key := range shown {
		v, _ := c.State.Volume(key.id)
		page.Volumes = append(page.Volumes, c.row(&v, c.Covers[v.ClusterName()].Best(&v)))
	}
}
