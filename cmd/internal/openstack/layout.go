package openstack

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// rowsPerPage keeps a page of groups or hypervisors below askTimeout: Nova asks its cells for each row.
const rowsPerPage = 200

var errEndless = fmt.Errorf("the list has more than %d pages: check openstack.nova", maxPages)

// Aggregates implements [instances.Placer].
func (n *Nova) Aggregates(ctx context.Context) ([]room.Aggregate, error) {
	var found struct{ Aggregates []room.Aggregate }
	_, err := n.read(ctx, "/os-aggregates", &found)
	return found.Aggregates, err
}

// Groups implements [instances.Placer]. Their list has no link to a next page, and Nova may shorten each.
func (n *Nova) Groups(ctx context.Context) (all []room.Group, err error) {
	for range maxPages {
		var page struct {
			Groups []struct {
				room.Group

				Rules struct {
					PerHost json.Number `json:"max_server_per_host"`
				}
			} `json:"server_groups"`
		}
		path := fmt.Sprintf("/os-server-groups?all_projects=1&limit=%d&offset=%d", rowsPerPage, len(all))
		if err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: "2.64"}, &page); err != nil || len(page.Groups) == 0 {
			return all, classify(err)
		}
		for _, g := range page.Groups {
			most, _ := g.Rules.PerHost.Int64() // most groups have no rule
			g.PerHost = int(most)
			all = append(all, g.Group)
		}
	}
	return nil, errEndless
}

// hypervisor is a compute node in Nova's JSON. Its id is that of its provider in Placement.
type hypervisor struct {
	ID       string
	Service  struct{ Host string }
	VCPUs    int64
	MemoryMB int64 `json:"memory_mb"`
}

func (n *Nova) hypervisors(ctx context.Context) (all []hypervisor, err error) {
	marker := ""
	for range maxPages {
		var page struct {
			Hypervisors []hypervisor
			Next        []struct{} `json:"hypervisors_links"`
		}
		if _, err := n.read(ctx, fmt.Sprintf("/os-hypervisors/detail?limit=%d%s", rowsPerPage, marker), &page); err != nil {
			return nil, err
		}
		all = append(all, page.Hypervisors...)
		if len(page.Next) == 0 || len(all) == 0 {
			return all, nil
		}
		marker = "&marker=" + all[len(all)-1].ID
	}
	return nil, errEndless
}
