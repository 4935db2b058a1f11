package kit

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Page holds the parameters of a list request.
type Page struct {
	limit, offset int
	Marked        bool
	Marker        string // ID of the record before the page, if marked
	Count         bool   // include the total number of records
	Orders        []Order
	Filters       map[string]string
}

// notFilters returns the list parameters that are not filters.
func notFilters() []string {
	return []string{"limit", "marker", "offset", "sort", "sort_key", "sort_dir", "all_tenants", "with_count", "consistency"}
}

// Page parses the parameters that all lists share.
func (x *Exchange) Page() (Page, error) {
	p := Page{limit: web.MaxLimit, Marked: x.Query.Has("marker"), Marker: x.Query.Get("marker"), Filters: map[string]string{}}
	var err error
	if p.limit, err = x.Number("limit", web.MaxLimit); err != nil {
		return p, err
	}
	if p.offset, err = x.Offset(); err != nil {
		return p, err
	}
	p.limit = min(p.limit, web.MaxLimit)
	if p.Orders, err = x.orders(); err != nil {
		return p, err
	}
	if x.Version >= withCount && x.Query.Has("with_count") {
		if p.Count, err = web.ParseBool("with_count", x.Query.Get("with_count")); err != nil {
			return p, err
		}
	}
	return p, x.filter(&p)
}

// UncountedPage is [Exchange.Page] for a list that cannot count, where Cinder treats with_count as
// an unknown filter. It also makes the state fresh.
func (x *Exchange) UncountedPage() (Page, error) {
	p, err := x.Page()
	if err != nil {
		return p, err
	}
	p.Count = false
	if x.Query.Has("with_count") {
		p.Filters["with_count"] = x.Query.Get("with_count")
	}
	return p, x.EnsureFresh()
}

// filter parses the filters of a list. The caller's project replaces any other, unless an
// administrator asks for all projects. Before lists could count, with_count was a filter.
func (x *Exchange) filter(p *Page) error {
	for key, values := range x.Query {
		if !slices.Contains(notFilters(), key) || key == "with_count" && x.Version < withCount {
			p.Filters[key] = values[len(values)-1]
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
		p.Filters["project_id"] = x.Project
	}
	return nil
}

// Offset returns the number of records to skip.
func (x *Exchange) Offset() (int, error) {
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
	case n > MaxSize:
		return 0, web.FieldFault(name, text, fmt.Sprintf("offset must be <= %d", int64(MaxSize)))
	}
	return n, nil
}

// Order is one sort key of a list.
type Order struct {
	Key  string
	Desc bool
}

// orders parses the sort keys of a list. Nil means the default order: newest first.
func (x *Exchange) orders() ([]Order, error) {
	if !x.Query.Has("sort") && !x.Query.Has("sort_key") && !x.Query.Has("sort_dir") {
		return nil, nil
	}
	all, err := x.OrdersBy("created_at", func(_, dir string) error {
		if dir != "asc" && dir != "desc" {
			return web.FieldFault("sort", dir, PrefixInvalid+"Unknown sort direction, must be 'desc' or 'asc'.", "asc", "desc")
		}
		return nil
	})
	if len(all) == 1 && all[0] == (Order{"created_at", true}) {
		return nil, err
	}
	return all, err
}

// OrdersBy parses the sort keys of a list. The default is def, in descending order.
func (x *Exchange) OrdersBy(def string, check func(key, dir string) error) ([]Order, error) {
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

	var all []Order
	for _, part := range parts {
		key, dir, _ := strings.Cut(part, ":")
		key, dir = strings.TrimSpace(key), cmp.Or(strings.TrimSpace(dir), "desc")
		if err := check(key, dir); err != nil {
			return nil, err
		}
		all = append(all, Order{Key: key, Desc: dir != "asc"})
	}
	return all, nil
}

// QueryKeys returns the distinct keys of a query in their original order.
func QueryKeys(raw string) []string {
	var keys []string
	for pair := range strings.SplitSeq(raw, "&") {
		key, _, _ := strings.Cut(pair, "=")
		key, err := url.QueryUnescape(key)
		if err == nil && key != "" && !strings.Contains(pair, ";") && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}
