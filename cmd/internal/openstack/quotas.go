package openstack

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// withUnshelveQuota is the last microversion of Nova 27, the first release that checks a quota at an unshelve.
const withUnshelveQuota = "2.95"

var _ instances.QuotaReader = (*Nova)(nil)

// Quota implements [instances.QuotaReader].
func (n *Nova) Quota(ctx context.Context, project string) (instances.Quota, error) {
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
		return instances.Quota{}, errors.ErrUnsupported
	case err != nil:
		return instances.Quota{}, classify(err)
	case limits == nil:
		return instances.Quota{}, errors.New("the answer of Nova has no limits: check openstack.nova")
	}

	return instances.Quota{
		CPUs:     instances.Allowance{Used: limits.TotalCoresUsed, Limit: limits.MaxTotalCores},
		MemoryMB: instances.Allowance{Used: limits.TotalRAMUsed, Limit: limits.MaxTotalRAMSize},
	}, nil
}

// isOverQuota tells a quota from a policy. Nova refuses both with the same status and fault.
func isOverQuota(err error) bool {
	refusal, ok := errors.AsType[*Refusal](err)
	return ok && refusal.status == http.StatusForbidden && strings.Contains(strings.ToLower(refusal.reason), "quota")
}
