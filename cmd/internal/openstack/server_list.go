package openstack

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// Nova answers a list with 200 although it lacks servers. See API.get_all in nova/compute/api.py:
//
//	a new server is a build request and a row    Nova drops one of them, so the page is short, and has no link to the next
//	the query of a cell fails                    its servers are left out; only the list of services tells
//	a server has no mapping to a cell            it is listed, but refused as a marker
//	a server is soft-deleted                     only a list of changes has it

const (
	// serversPerPage takes a busy Nova 5 s. A larger page could outlast a load balancer, or seem to wait for a cell.
	serversPerPage = "250"
	// maxRefusedMarkers bounds the requests of a list that find no page.
	maxRefusedMarkers = 100
	// beforeAnyChange is earlier than the time of any server.
	beforeAnyChange = "2000-01-01T00:00:00Z"
)

var (
	_ instances.HostLister        = (*Nova)(nil)
	_ instances.SoftDeletedLister = (*Nova)(nil)
)

// Servers implements [instances.Compute].
func (n *Nova) Servers(ctx context.Context, since time.Time) ([]instances.Server, time.Time, error) {
	if since.IsZero() {
		return n.listWithCellChecks(ctx, url.Values{})
	}
	return n.listServers(ctx, url.Values{"changes-since": {since.UTC().Format(time.RFC3339)}})
}

// ServersOn implements [instances.HostLister].
func (n *Nova) ServersOn(ctx context.Context, host string) ([]instances.Server, error) {
	all, _, err := n.listServers(ctx, url.Values{"host": {host}})
	return all, err
}

// SoftDeletedServers implements [instances.SoftDeletedLister].
func (n *Nova) SoftDeletedServers(ctx context.Context) ([]instances.Server, error) {
	all, _, err := n.listWithCellChecks(ctx, url.Values{"status": {"SOFT_DELETED"}, "changes-since": {beforeAnyChange}})
	return slices.DeleteFunc(all, func(s instances.Server) bool { return s.State != instances.SoftDeleted }), err
}

// listWithCellChecks is listServers, but also returns [instances.ErrCellDown] if a cell is down before or after it.
func (n *Nova) listWithCellChecks(ctx context.Context, query url.Values) ([]instances.Server, time.Time, error) {
	hosts, err := n.Hosts(ctx)
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("list compute hosts: %w", err)
	}
	all, began, err := n.listServers(ctx, query)
	if err = cmp.Or(err, instances.CheckCells(hosts)); err != nil {
		return all, began, err
	}

	hosts, err = n.Hosts(ctx)
	if err != nil {
		return all, began, fmt.Errorf("list compute hosts: %w", err)
	}
	return all, began, instances.CheckCells(hosts)
}

// listServers reads pages until a short one adds nothing, and returns Nova's time before the first. With an error,
// it returns the servers of the earlier pages.
func (n *Nova) listServers(ctx context.Context, filter url.Values) ([]instances.Server, time.Time, error) {
	l := serverList{markers: []string{""}, positions: map[string]int{}, used: map[string]bool{}, refused: map[string]bool{}}
	for range maxPages {
		marker := l.markers[len(l.markers)-1]
		askedAt := time.Now()
		page, at, err := n.readServerPage(ctx, filter, marker)
		if marker != "" && isRefusedMarker(err) {
			if !l.dropMarker() {
				return l.servers, l.began, fmt.Errorf("%w: %w", instances.ErrIncomplete, err)
			}
			continue
		}
		if err != nil {
			return l.servers, l.began, err
		}
		if l.began.IsZero() {
			l.began = at.Add(-time.Since(askedAt)) // Nova has read its database before it has answered
		}

		l.used[marker] = true
		known := len(l.servers)
		next := l.add(page.Servers)
		switch {
		case time.Since(askedAt) >= instances.CellWait: // Nova has waited for a cell that is down
			return l.servers, l.began, instances.ErrCellDown
		case len(l.servers) == known && len(page.Next) == 0:
			return l.servers, l.began, nil
		case next == "" || l.used[next]: // as while a tenant creates more servers than a page has
			return l.servers, l.began, fmt.Errorf("%w: its pages do not advance", instances.ErrIncomplete)
		}
	}
	return l.servers, l.began, errEndless
}

// serverPage is one answer of a list.
type serverPage struct {
	Servers []novaServer
	Next    []struct{} `json:"servers_links"` // only a full page has it
}

func (n *Nova) readServerPage(ctx context.Context, filter url.Values, marker string) (page serverPage, at time.Time, err error) {
	query := maps.Clone(filter)
	query.Set("all_tenants", "1")
	query.Set("limit", serversPerPage)
	if marker != "" {
		query.Set("marker", marker)
	}
	at, err = n.readAllCells(ctx, computeVersion, "/servers/detail?"+query.Encode(), &page)
	return page, at, err
}

func isRefusedMarker(err error) bool {
	return Status(err) == http.StatusBadRequest && strings.Contains(strings.ToLower(err.Error()), "marker")
}

// serverList is the progress of a list.
type serverList struct {
	servers   []instances.Server
	positions map[string]int // in servers, by id; a page after a build request repeats earlier servers
	began     time.Time

	markers       []string // the last one is next; the first is "", for the first page
	used, refused map[string]bool
}

// add stores the servers of a page, and returns the marker of the next one, or "" without a usable one.
func (l *serverList) add(page []novaServer) (next string) {
	for i := range page {
		s := page[i].server()
		if position, isRepeated := l.positions[s.ID]; isRepeated {
			l.servers[position] = s
		} else {
			l.positions[s.ID] = len(l.servers)
			l.servers = append(l.servers, s)
		}
		if !l.refused[s.ID] {
			next = s.ID
			l.markers = append(l.markers, next)
		}
	}
	return next
}

// dropMarker lets the list continue from the server before a refused one, and reports whether it may.
func (l *serverList) dropMarker() bool {
	last := len(l.markers) - 1
	l.refused[l.markers[last]] = true
	l.markers = l.markers[:last]
	return len(l.refused) <= maxRefusedMarkers
}
