package ui

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// tableRows is the size of a page of volumes or instances.
const tableRows = 50

// filter says which volumes or instances a table shows. Each link keeps it.
type filter struct {
	Table    string // the last part of its path
	Asked    client.ProtectionQuery
	Clusters []client.Cluster
}

// filterOf reads the query of a table. Without one, the table has all rows, the worst first.
func filterOf(x *web.Exchange, l *look, table string) filter {
	return filter{Table: table, Clusters: l.clusters, Asked: client.ProtectionQuery{
		Cluster: x.Query.Get("cluster"), Project: strings.TrimSpace(x.Query.Get("project_id")), Cause: x.Query.Get("cause"),
		Search: strings.TrimSpace(x.Query.Get("search")), All: x.Query.Get("all") == "true" || len(x.Query) == 0,
		Marker: x.Query.Get("marker"), Limit: tableRows, Sort: cmp.Or(x.Query.Get("sort"), client.SortByRisk),
	}}
}

func linkTo(page string, q client.ProtectionQuery) string {
	q.Limit = 0
	return root + "/" + page + "?" + q.Values().Encode()
}

// AnyCause links to the first page without the filter's cause.
func (f filter) AnyCause() string {
	f.Asked.Cause = ""
	f.Asked.Marker = ""
	return linkTo(f.Table, f.Asked)
}

// OfProject links to the first page of one project.
func (f filter) OfProject(project string) string {
	f.Asked.Project = project
	f.Asked.Marker = ""
	return linkTo(f.Table, f.Asked)
}

// column is a heading in a table.
type column struct {
	Title  string
	Link   string // sorts by the column, or reverses its order; empty if it cannot
	Sorted string // the value of aria-sort; empty unless the table is sorted by it
}

func (f filter) sortable(title, order string) column {
	c := column{Title: title}
	current, reversed := strings.CutPrefix(f.Asked.Sort, "-")
	query := f.Asked
	query.Marker = ""
	query.Sort = order
	if order == current {
		c.Sorted = "descending"
		if (order == client.SortByName) != reversed {
			c.Sorted = "ascending"
		}
		if !reversed {
			query.Sort = "-" + order
		}
	}
	c.Link = linkTo(f.Table, query)
	return c
}

// pager says which rows of a table a page has.
type pager struct {
	First, Last, Total int
	Previous, Next     string // links; empty on the first and on the last page
}

func (f filter) pager(shown, total int) pager {
	at := func(offset int) string {
		f.Asked.Marker = ""
		if offset > 0 {
			f.Asked.Marker = strconv.Itoa(offset)
		}
		return linkTo(f.Table, f.Asked)
	}

	// The API has checked the marker. Rows may have gone since the link was made.
	offset, _ := strconv.Atoi(f.Asked.Marker)
	offset = min(offset, total)
	p := pager{First: offset + 1, Last: offset + shown, Total: total}
	if offset > 0 {
		p.Previous = at(offset - tableRows)
	}
	if p.Last < total {
		p.Next = at(p.Last)
	}
	return p
}
