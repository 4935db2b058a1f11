package openstack

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/lockstep-storage/lockstep/api/servers"
)

// withUnshelveQuota is the last microversion of Nova 27, the first release that checks a quota at an unshelve.
const withUnshelveQuota = "2.95"

var _ servers.QuotaReader = (*Nova)(nil)

// Quota implements [servers.QuotaReader].
func (n *Nova) Quota(ctx context.Context, project string) (servers.Quota, error) {
	var found struct {
		Limits struct {
			Absolute *struct {
				MaxTotalCores, MaxTotalRAMSize, TotalCoresUsed, TotalRAMUsed int64
			}
		}
	}
	path := "/limits"
	if project != "" {
		path += "?tenant_id=" + url.QueryEscape(project)
	}
	err := n.service.ask(ctx, request{method: http.MethodGet, path: path, microversion: withUnshelveQuota}, &found)
	limits := found.Limits.Absolute
	switch {
	case Status(err) == http.StatusNotAcceptable:
		return servers.Quota{}, errors.ErrUnsupported
	case err != nil:
		return servers.Quota{}, classify(err)
	case limits == nil:
		return servers.Quota{}, errors.New("the answer of Nova has no limits: check openstack.nova")
	}
	return servers.Quota{
		CPUs:     servers.Allowance{Used: limits.TotalCoresUsed, Limit: limits.MaxTotalCores},
		MemoryMB: servers.Allowance{Used: limits.TotalRAMUsed, Limit: limits.MaxTotalRAMSize},
	}, nil
}

// isOverQuota tells a quota from a policy. Nova refuses both with the same status and fault.
func isOverQuota(err error) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && refusal.status == http.StatusForbidden && strings.Contains(strings.ToLower(refusal.reason), "quota")
}
