package kit

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Lister describes one kind of record to list.
type Lister[V any] struct {
	Noun    string // plural name of the records in the answer
	Links   string // name of the field with the next link; defaults to noun plus _links
	Alone   bool   // omit the next link
	Rows    func(before uint64) iter.Seq[V]
	Get     func(id string) (V, bool)
	Missing func(id string) error
	ID      func(V) string
	Index   func(V) uint64 // increases with the time of creation
	Filters map[string]func(V) any
	Open    []string                    // filters that every user may use; the others are for administrators
	Sorts   map[string]func(a, b V) int // "id" and "created_at" default to the orders of ID and Index
	Row     func(*V) any

	// OfProject yields at least the Rows of one project. It may be nil.
	OfProject func(project string, before uint64) iter.Seq[V]

	// InOrder has the sort keys for which an index yields the records after one, or after nil all.
	InOrder map[string]func(after *V, reverse bool) iter.Seq[V]

	wanted func(V) bool // set by list
}

// List answers with a page of records.
func List[V any](x *Exchange, p Page, l Lister[V]) error {
	sorts := map[string]func(a, b V) int{
		"id":         func(a, b V) int { return cmp.Compare(l.ID(a), l.ID(b)) },
		"created_at": func(a, b V) int { return cmp.Compare(l.Index(a), l.Index(b)) },
	}
	maps.Copy(sorts, l.Sorts)
	l.Sorts = sorts
	if err := l.check(x, &p); err != nil {
		return err
	}

	var from *V
	if p.Marked {
		v, ok := l.Get(p.Marker)
		if !ok || !l.visible(x, v) { //mutant:marker-of-another-project
			return l.Missing(p.Marker)
		}
		from = &v
	}

	if project, ok := p.Filters["project_id"]; ok && l.OfProject != nil {
		l.Rows = func(before uint64) iter.Seq[V] { return l.OfProject(project, before) }
	}
	l.Rows = During(x, l.Rows)
	l.wanted = l.Matching(p.Filters)
	found := l.page(x, p, from)

	rows := make([]any, 0, len(found))
	for i := range found {
		rows = append(rows, l.Row(&found[i]))
	}
	answer := map[string]any{l.Noun: rows}
	if p.limit > 0 && len(rows) == p.limit && !l.Alone {
		answer[cmp.Or(l.Links, l.Noun+"_links")] = []Link{{x.next(p.limit, l.ID(found[len(found)-1])), "next"}}
	}
	if p.Count {
		answer["count"] = l.total()
	}

	if err := x.Context().Err(); err != nil { // some rows are missing
		return fmt.Errorf("list %s: %w", l.Noun, err)
	}
	return x.JSON(http.StatusOK, answer)
}

// visible reports whether the caller may see a record. Without this check a marker would
// reveal that another project's record exists.
func (l Lister[V]) visible(x *Exchange, v V) bool {
	project, owned := l.Filters["project_id"]
	if !owned || x.Admin {
		return true
	}
	of, ok := project(v).(string)
	return ok && x.Sees(of)
}

// check rejects unknown sort keys, offsets beyond [maxOffset] in a sorted list, and
// filters that only administrators may use. It drops the filters that Cinder ignores.
func (l Lister[V]) check(x *Exchange, p *Page) error {
	for _, o := range p.Orders {
		if _, ok := l.Sorts[o.Key]; !ok {
			return web.FieldFault("sort", o.Key, PrefixInvalid+"Invalid sort key", slices.Sorted(maps.Keys(l.Sorts))...)
		}
	}
	if p.Orders != nil && p.offset > maxOffset {
		return web.FieldFault("offset", strconv.Itoa(p.offset), fmt.Sprintf("offset must be <= %d in a sorted list: use marker instead", maxOffset))
	}
	return l.checkFilters(x, p)
}

func (l Lister[V]) checkFilters(x *Exchange, p *Page) error {
	var invalid []string
	for _, name := range QueryKeys(x.Request.URL.RawQuery) {
		if _, ok := p.Filters[name]; !ok || name == "project_id" && x.Admin {
			continue
		}
		if strings.HasSuffix(name, "~") && x.Version < withLikeFilters {
			delete(p.Filters, name)
		} else if !x.Admin && x.Version >= withOpenFilters && !slices.Contains(l.Open, name) {
			invalid = append(invalid, name)
		}
	}
	if invalid != nil {
		return web.BadRequest("Invalid filters %s are found in query options.", strings.Join(invalid, ","))
	}
	return nil
}

// maxOffset bounds the records that a sorted list holds in memory besides its page.
const maxOffset = 10_000

// page returns the records of a page. Neither the default order nor that of an index needs sorting.
func (l Lister[V]) page(x *Exchange, p Page, from *V) []V {
	switch {
	case p.Orders == nil && from == nil:
		return l.first(p, l.Rows(0))
	case p.Orders == nil:
		return l.first(p, l.Rows(l.Index(*from)))
	case len(p.Orders) == 1 && l.InOrder[p.Orders[0].Key] != nil:
		rows := l.InOrder[p.Orders[0].Key](from, p.Orders[0].Desc)
		return l.first(p, During(x, func(uint64) iter.Seq[V] { return rows })(0))
	}
	return l.sorted(p, from)
}

// first returns the page at the beginning of rows.
func (l Lister[V]) first(p Page, rows iter.Seq[V]) (found []V) {
	for v := range rows {
		if len(found) == p.limit {
			break
		}
		if !l.wanted(v) {
			continue
		}
		if p.offset > 0 {
			p.offset--
			continue
		}
		found = append(found, v)
	}
	return found
}

// sorted returns the records of a page in an order that no index has. It scans all records. To bound the memory, it
// sorts and cuts the candidates whenever there are twice as many as the page and its offset need.
func (l Lister[V]) sorted(p Page, from *V) []V {
	keep, compare := p.limit+p.offset, l.comparison(p.Orders)
	var found []V
	drop := func() {
		slices.SortFunc(found, compare)
		found = found[:min(len(found), keep)]
	}
	for v := range l.Rows(0) {
		if !l.wanted(v) || from != nil && compare(v, *from) <= 0 {
			continue
		}
		if found = append(found, v); len(found) > 2*keep {
			drop()
		}
	}
	drop()
	return found[min(p.offset, len(found)):]
}

// comparison compares by the sort keys. Ties go by creation, in the direction of the
// first key.
func (l Lister[V]) comparison(orders []Order) func(a, b V) int {
	directed := func(desc bool, c int) int {
		if desc {
			return -c
		}
		return c
	}
	return func(a, b V) int {
		for _, o := range orders {
			if c := l.Sorts[o.Key](a, b); c != 0 {
				return directed(o.Desc, c)
			}
		}
		byAge := cmp.Compare(l.Index(a), l.Index(b))
		if byAge == 0 { // the messages about one failover
			byAge = cmp.Compare(l.ID(a), l.ID(b))
		}
		return directed(len(orders) == 0 || orders[0].Desc, byAge)
	}
}

func (l Lister[V]) total() int {
	total := 0
	for v := range l.Rows(0) {
		if l.wanted(v) {
			total++
		}
	}
	return total
}

// next returns the URL of the next page. It keeps the client's path and its parameters in
// their order, and replaces the marker.
func (x *Exchange) next(limit int, marker string) string {
	given := map[string]string{"limit": strconv.Itoa(limit), "marker": marker}
	var parts []string
	for _, key := range append(QueryKeys(x.Request.URL.RawQuery), "limit", "marker") {
		value, own := given[key]
		if !own {
			value = x.Query.Get(key)
		}
		part := url.QueryEscape(key) + "=" + url.QueryEscape(value)
		if key != "offset" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	path := "/v3"
	if x.PathProject != "" {
		path += "/" + url.PathEscape(x.PathProject)
	}
	return x.Base() + path + x.Request.URL.Path[len("/v3"):] + "?" + strings.Join(parts, "&")
}
