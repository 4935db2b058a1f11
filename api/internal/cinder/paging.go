package cinder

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

// page holds the parameters of a list request.
type page struct {
	limit, offset int
	marked        bool
	marker        string // ID of the record before the page, if marked
	count         bool   // include the total number of records
	orders        []order
	filters       map[string]string
}

// notFilters returns the list parameters that are not filters.
func notFilters() []string {
	return []string{"limit", "marker", "offset", "sort", "sort_key", "sort_dir", "all_tenants", "with_count", "consistency"}
}

// page parses the parameters that all lists share.
func (x *exchange) page() (page, error) {
	p := page{limit: web.MaxLimit, marked: x.Query.Has("marker"), marker: x.Query.Get("marker"), filters: map[string]string{}}
	var err error
	if p.limit, err = x.Number("limit", web.MaxLimit); err != nil {
		return p, err
	}
	if p.offset, err = x.offset(); err != nil {
		return p, err
	}
	p.limit = min(p.limit, web.MaxLimit)
	if p.orders, err = x.orders(); err != nil {
		return p, err
	}
	if x.version >= withCount && x.Query.Has("with_count") {
		if p.count, err = web.ParseBool("with_count", x.Query.Get("with_count")); err != nil {
			return p, err
		}
	}
	return p, x.filter(&p)
}

// uncounted treats with_count as an unknown filter in lists that cannot count.
func (p *page) uncounted(x *exchange) {
	p.count = false
	if x.Query.Has("with_count") {
		p.filters["with_count"] = x.Query.Get("with_count")
	}
}

// filter parses the filters of a list. The caller's project replaces any other, unless an
// administrator asks for all projects. Before lists could count, with_count was a filter.
func (x *exchange) filter(p *page) error {
	for key, values := range x.Query {
		if !slices.Contains(notFilters(), key) || key == "with_count" && x.version < withCount {
			p.filters[key] = values[len(values)-1]
		}
	}
	var err error
	everyone := false
	if x.Query.Has("all_tenants") && x.Admin {
		if everyone, err = web.ParseBool("all_tenants", x.Query.Get("all_tenants")); err != nil {
			return err
		}
	}
	if !everyone {
		p.filters["project_id"] = x.Project
	}
	return nil
}

// offset returns the number of records to skip.
func (x *exchange) offset() (int, error) {
	const name = "offset"
	if !x.Query.Has(name) {
		return 0, nil
	}
	text := x.Query.Get(name)
	n, err := strconv.Atoi(text)
	switch {
	case err != nil:
		return 0, web.FieldFault(name, text, "offset must be an integer")
	case n < 0:
		return 0, web.FieldFault(name, text, "offset must be >= 0")
	case n > maxSize:
		return 0, web.FieldFault(name, text, fmt.Sprintf("offset must be <= %d", int64(maxSize)))
	}
	return n, nil
}

// order is one sort key of a list.
type order struct {
	key  string
	desc bool
}

// orders parses the sort keys of a list. Nil means the default order: newest first.
func (x *exchange) orders() ([]order, error) {
	if !x.Query.Has("sort") && !x.Query.Has("sort_key") && !x.Query.Has("sort_dir") {
		return nil, nil
	}
	all, err := x.ordersBy("created_at", func(_, dir string) error {
		if dir != "asc" && dir != "desc" {
			return web.FieldFault("sort", dir, prefixInvalid+"Unknown sort direction, must be 'desc' or 'asc'.", "asc", "desc")
		}
		return nil
	})
	if len(all) == 1 && all[0] == (order{"created_at", true}) {
		return nil, err
	}
	return all, err
}

// ordersBy parses the sort keys of a list. The default is def, in descending order.
func (x *exchange) ordersBy(def string, check func(key, dir string) error) ([]order, error) {
	if x.Query.Has("sort") && (x.Query.Has("sort_key") || x.Query.Has("sort_dir")) {
		return nil, web.BadRequest("The 'sort_key' and 'sort_dir' parameters are deprecated and cannot be used with the 'sort' parameter.")
	}
	parts := strings.Split(strings.TrimSpace(x.Query.Get("sort")), ",")
	if !x.Query.Has("sort") { // one key, even if it has a comma
		if x.Query.Has("sort_key") {
			def = x.Query.Get("sort_key")
		}
		parts = []string{def + ":" + x.Query.Get("sort_dir")}
	}
	var all []order
	for _, part := range parts {
		key, dir, _ := strings.Cut(part, ":")
		key, dir = strings.TrimSpace(key), cmp.Or(strings.TrimSpace(dir), "desc")
		if err := check(key, dir); err != nil {
			return nil, err
		}
		all = append(all, order{key: key, desc: dir != "asc"})
	}
	return all, nil
}

// lister describes one kind of record to list.
type lister[V any] struct {
	noun    string // plural name of the records in the answer
	links   string // name of the field with the next link; defaults to noun plus _links
	alone   bool   // omit the next link
	rows    func(before uint64) iter.Seq[V]
	get     func(id string) (V, bool)
	missing func(id string) error
	id      func(V) string
	index   func(V) uint64 // increases with the time of creation
	filters map[string]func(V) any
	open    []string // filters that every user may use; the others are for administrators
	sorts   map[string]func(a, b V) int
	row     func(*V) any
	wanted  func(V) bool // set by list
}

// list answers with a page of records.
func list[V any](x *exchange, p page, l lister[V]) error {
	if err := l.check(x, &p); err != nil {
		return err
	}
	var from *V
	if p.marked {
		v, ok := l.get(p.marker)
		if !ok || !l.visible(x, v) { //mutant:marker-of-another-project
			return l.missing(p.marker)
		}
		from = &v
	}
	l.rows, l.wanted = during(x, l.rows), l.matching(p.filters)
	found := l.page(p, from)
	rows := make([]any, 0, len(found))
	for i := range found {
		rows = append(rows, l.row(&found[i]))
	}
	answer := map[string]any{l.noun: rows}
	if p.limit > 0 && len(rows) == p.limit && !l.alone {
		answer[cmp.Or(l.links, l.noun+"_links")] = []link{{x.next(p.limit, l.id(found[len(found)-1])), "next"}}
	}
	if p.count {
		answer["count"] = l.total()
	}
	if err := x.Context().Err(); err != nil { // some rows are missing
		return fmt.Errorf("list %s: %w", l.noun, err)
	}
	return x.JSON(http.StatusOK, answer)
}

// visible reports whether the caller may see a record. Without this check a marker would
// reveal that another project's record exists.
func (l lister[V]) visible(x *exchange, v V) bool {
	project, owned := l.filters["project_id"]
	if !owned {
		return true
	}
	of, ok := project(v).(string)
	return ok && x.Sees(of)
}

// check rejects unknown sort keys, offsets beyond [maxOffset] in a sorted list, and
// filters that only administrators may use. It drops the filters that Cinder ignores.
func (l lister[V]) check(x *exchange, p *page) error {
	for _, o := range p.orders {
		if _, ok := l.sorts[o.key]; !ok {
			return web.FieldFault("sort", o.key, prefixInvalid+"Invalid sort key", slices.Sorted(maps.Keys(l.sorts))...)
		}
	}
	if p.orders != nil && p.offset > maxOffset {
		return web.FieldFault("offset", strconv.Itoa(p.offset), fmt.Sprintf("offset must be <= %d in a sorted list: use marker instead", maxOffset))
	}
	return l.checkFilters(x, p)
}

func (l lister[V]) checkFilters(x *exchange, p *page) error {
	var invalid []string
	for _, name := range queryKeys(x.Request.URL.RawQuery) {
		if _, ok := p.filters[name]; !ok || name == "project_id" && x.Admin {
			continue
		}
		if strings.HasSuffix(name, "~") && x.version < withLikeFilters {
			delete(p.filters, name)
		} else if !x.Admin && !slices.Contains(l.open, name) {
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

// page returns the records of a page. The default order needs no sorting.
func (l lister[V]) page(p page, from *V) []V {
	if p.orders != nil {
		return l.sorted(p, from)
	}
	var before uint64
	if from != nil {
		before = l.index(*from)
	}
	var found []V
	for v := range l.rows(before) {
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

// sorted returns the records of a page in another order. It scans all records, and drops those
// after the end of the page whenever it has as many of them as of the others.
func (l lister[V]) sorted(p page, from *V) []V {
	keep, compare := p.limit+p.offset, l.comparison(p.orders)
	var found []V
	drop := func() {
		slices.SortFunc(found, compare)
		found = found[:min(len(found), keep)]
	}
	for v := range l.rows(0) {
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
func (l lister[V]) comparison(orders []order) func(a, b V) int {
	directed := func(desc bool, c int) int {
		if desc {
			return -c
		}
		return c
	}
	return func(a, b V) int {
		for _, o := range orders {
			if c := l.sorts[o.key](a, b); c != 0 {
				return directed(o.desc, c)
			}
		}
		return directed(len(orders) == 0 || orders[0].desc, cmp.Compare(l.index(a), l.index(b)))
	}
}

func (l lister[V]) total() int {
	total := 0
	for v := range l.rows(0) {
		if l.wanted(v) {
			total++
		}
	}
	return total
}

// next returns the URL of the next page. It keeps the client's parameters in their order
// and replaces the marker.
func (x *exchange) next(limit int, marker string) string {
	given := map[string]string{"limit": strconv.Itoa(limit), "marker": marker}
	var parts []string
	for _, key := range append(queryKeys(x.Request.URL.RawQuery), "limit", "marker") {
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
	if x.Project != "" {
		path += "/" + url.PathEscape(x.Project)
	}
	return x.base() + path + x.Request.URL.Path[len("/v3"):] + "?" + strings.Join(parts, "&")
}
