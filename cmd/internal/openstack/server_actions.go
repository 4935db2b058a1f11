package openstack

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lockstep-storage/lockstep/api/servers"
)

// unpagedActions is the last microversion that lists all actions of a server in one answer.
const unpagedActions = "2.57"

var _ servers.ActionLister = (*Nova)(nil)

// Actions implements [servers.ActionLister].
func (n *Nova) Actions(ctx context.Context, server string) ([]servers.ActionRecord, error) {
	var found struct {
		InstanceActions []struct {
			Action  string
			Request string `json:"request_id"`
		}
	}
	path := "/servers/" + url.PathEscape(server) + "/os-instance-actions"
	err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: unpagedActions}, &found)
	if unknownToNova(err) {
		return nil, nil
	}
	var all []servers.ActionRecord
	for _, a := range found.InstanceActions {
		all = append(all, servers.ActionRecord{Name: a.Action, Request: a.Request})
	}
	return all, classify(err)
}
