package openstack

import (
	"context"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// actionsPerPage is the default of Nova's max_limit. A page then has about 300 KiB.
const actionsPerPage = "1000"

var _ instances.ActionLister = (*Nova)(nil)

// Actions implements [instances.ActionLister]. Nova keeps a record of every request, so the list has no bound.
func (n *Nova) Actions(ctx context.Context, server string) ([]instances.ActionRecord, error) {
	var all []instances.ActionRecord
	query := url.Values{"limit": {actionsPerPage}}
	for range maxPages {
		var page struct {
			InstanceActions []struct {
				Action  string
				Request string `json:"request_id"`
			}
			Next []struct{} `json:"links"`
		}
		_, err := n.read(ctx, "/servers/"+url.PathEscape(server)+"/os-instance-actions?"+query.Encode(), &page)
		if unknownToNova(err) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}

		// One request may have several records. The next page then repeats some, which changes no generation.
		for _, a := range page.InstanceActions {
			all = append(all, instances.ActionRecord{Name: a.Action, Request: a.Request})
			query.Set("marker", a.Request)
		}
		if len(page.Next) == 0 || len(page.InstanceActions) == 0 {
			return all, nil
		}
	}
	return nil, errEndless
}
