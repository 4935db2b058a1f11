package manage

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sort"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// manageableQuery holds the parameters of the list.
type manageableQuery struct {
	host, cluster string
	marker        string
	limit, offset int
	counts        bool // the client pages by offset
	orders        []kit.Order
}

func readQuery(x *kit.Exchange) (q manageableQuery, err error) {
	if q.host, q.cluster, err = hostOrCluster(x, x.Query.Get("host"), x.Query.Get("cluster"), withManageableCluster); err != nil {
		return q, err
	}

	q.marker, q.counts = x.Query.Get("marker"), x.Query.Has("offset")
	if q.limit, err = x.Number("limit", web.MaxLimit); err != nil {
		return q, err
	}
	if q.offset, err = x.Offset(); err != nil {
		return q, err
	}
	q.limit = min(q.limit, web.MaxLimit)

	if q.orders, err = x.OrdersBy("reference", func(key, dir string) error {
		switch {
		case key != "reference" && key != "size":
			return web.FieldFault("sort", web.Cut(key), "Invalid sort keys passed: "+web.Cut(key), "reference", "size")
		case dir != "asc" && dir != "desc":
			return web.FieldFault("sort", web.Cut(dir), "Invalid sort dirs passed: "+web.Cut(dir), "asc", "desc")
		}
		return nil
	}); err != nil {
		return q, err
	}
	return q, nil
}

// reference returns the reference in the marker, which is an object in JSON. It is empty
// without a marker.
func (q *manageableQuery) reference() (string, error) {
	if q.marker == "" {
		return "", nil
	}
	var want map[string]string
	if err := json.Unmarshal([]byte(q.marker), &want); err != nil {
		return "", web.FieldFault("marker", web.Cut(q.marker), fmt.Sprintf("%smarker %s can not be analysed, please use json like format", kit.PrefixInvalid, web.Cut(q.marker)))
	}
	if len(want) != 1 || want["source-name"] == "" {
		return "", q.noMarker()
	}
	return want["source-name"], nil
}

func (q *manageableQuery) noMarker() error {
	return web.FieldFault("marker", web.Cut(q.marker), fmt.Sprintf("%smarker not found: %s", kit.PrefixInvalid, web.Cut(web.PyStr(json.RawMessage(q.marker)))))
}

// mostFound limits how many volumes the members of a cluster are asked for, so that their
// answer fits into a message between nodes.
const mostFound = 5000

// byReference reports whether the list is in the order in which drivers return it. Such a list
// can begin anywhere, so it reaches all volumes. Others have the first mostFound. Once some of
// these are managed, others follow.
func (q *manageableQuery) byReference() bool {
	return q.orders[0].Key == "reference" && !q.orders[0].Desc
}

// page returns the requested rows after a reference. A marker cannot tell apart snapshots that share
// their reference. So a page takes all of them, beyond its limit, unless the client counts.
func (q *manageableQuery) page(rows []manageable, after string) ([]manageable, error) {
	slices.SortFunc(rows, q.compare)
	begin, err := q.begin(rows, after)
	if err != nil {
		return nil, err
	}
	begin = min(begin+q.offset, len(rows))
	end := min(begin+q.limit, len(rows))
	if end > begin && !q.counts {
		end = afterNamesakes(rows, end-1)
	}
	return rows[begin:end], nil
}

// begin returns the place after a reference. In the order of references, that one need not exist
// any more: it may have been adopted since.
func (q *manageableQuery) begin(rows []manageable, after string) (int, error) {
	if after == "" {
		return 0, nil
	}
	if q.byReference() {
		return sort.Search(len(rows), func(i int) bool { return rows[i].Reference > after }), nil
	}
	marked := func(m manageable) bool { return m.Reference == after }
	at := slices.IndexFunc(rows, marked)
	if at < 0 {
		return 0, q.noMarker()
	}
	begin := afterNamesakes(rows, at)
	if slices.ContainsFunc(rows[begin:], marked) {
		return 0, web.FieldFault("marker", web.Cut(q.marker), "the marker names snapshots of different sizes: sort by reference, or use offset")
	}
	return begin, nil
}

// afterNamesakes returns the first place after a row that has another reference.
func afterNamesakes(rows []manageable, at int) int {
	for at++; at < len(rows) && rows[at].Reference == rows[at-1].Reference; {
		at++
	}
	return at
}

// compare orders rows by the sort keys, and then so that each request sees the same order.
func (q *manageableQuery) compare(a, b manageable) int {
	for _, o := range q.orders {
		c := cmp.Compare(a.SizeGiB, b.SizeGiB)
		if o.Key == "reference" {
			c = cmp.Compare(a.Reference, b.Reference)
		}
		if o.Desc {
			c = -c
		}
		if c != 0 {
			return c
		}
	}
	if a.Reference != b.Reference || a.source == nil {
		return cmp.Compare(a.Reference, b.Reference)
	}
	return cmp.Compare(*a.source, *b.source)
}
