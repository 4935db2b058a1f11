package openstack_test

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/gophercloud/gophercloud/v2/openstack/identity/v3/tokens"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestTheGenerationOfDisksIsFoundBehindManyActions(t *testing.T) {
	t.Parallel()
	const total = 16000
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
		after, _ := strconv.Atoi(r.URL.Query().Get("marker"))
		var rows []string
		for n := after + 1; n <= total && (limit == 0 || len(rows) < limit); n++ {
			action := map[bool]string{true: "create", false: "attach_volume"}[n == total]
			rows = append(rows, fmt.Sprintf(`{"action": %q, "request_id": "%d", "message": %q}`, action, n, strings.Repeat(".", 250)))
		}
		links := map[bool]string{true: `, "links": [{"rel": "next"}]`}[len(rows) == limit]
		return http.StatusOK, `{"instanceActions": [` + strings.Join(rows, ",") + "]" + links + "}"
	}))
	got, err := instances.ReadDiskGeneration(t.Context(), openstack.NewNova(cloud, somewhere), "s")
	if err != nil || got.ID != strconv.Itoa(total) {
		t.Errorf("got %+v and %v", got, err)
	}
}

func TestAnUnshelveOverAQuotaBlamesNoRole(t *testing.T) {
	t.Parallel()
	cloud := always(http.StatusForbidden, `{"forbidden": {"message": "Quota exceeded for resources: ['cores']"}}`)
	err := openstack.NewNova(cloud, somewhere).Place(t.Context(), "s", instances.Unshelve, instances.Destination{Host: "h"})
	if !errors.Is(err, instances.ErrRefused) || !strings.HasSuffix(err.Error(), instances.QuotaRemedy) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyANovaThatChecksQuotasReportsThem(t *testing.T) {
	t.Parallel()
	const limits = `{"limits": {"absolute": {"maxTotalCores": 20, "totalCoresUsed": 30, "maxTotalRAMSize": -1, "totalRAMUsed": 5}}}`
	want := instances.Quota{CPUs: instances.Allowance{Used: 30, Limit: 20}, MemoryMB: instances.Allowance{Used: 5, Limit: -1}}
	if got, err := openstack.NewNova(always(http.StatusOK, limits), somewhere).Quota(t.Context(), "p"); err != nil || got != want {
		t.Errorf("got %+v and %v", got, err)
	}
	if _, err := openstack.NewNova(always(http.StatusNotAcceptable, ""), somewhere).Quota(t.Context(), ""); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("an older Nova: got %v", err)
	}
}

func TestAnAttachmentIsUnusedOnlyIfTheNovaOfEveryRegionSaysSo(t *testing.T) {
	t.Parallel()
	const notFound = `{"itemNotFound": {"message": "no"}}`
	for name, tc := range map[string]struct {
		status       int // of the second Nova
		answer       string
		volumeStatus int // of its region's volume endpoint
		want         string
	}{
		"it uses the volume":                 {http.StatusOK, `{"volumeAttachment": {"attachment_id": "a"}}`, 0, "a <nil>"},
		"it does not":                        {http.StatusNotFound, notFound, 0, " <nil>"},
		"it fails":                           {http.StatusBadGateway, "", 0, " region two: "},
		"it fails, and has other volumes":    {http.StatusBadGateway, "", http.StatusMultipleChoices, " <nil>"},
		"a proxy answers, and hides volumes": {http.StatusNotFound, "", http.StatusBadGateway, " region two: "},
	} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			switch r.URL.Host {
			case "two.invalid":
				return tc.status, tc.answer
			case "volumes.invalid":
				return tc.volumeStatus, ""
			case "one.invalid":
				return http.StatusNotFound, notFound
			}
			return http.StatusOK, `{"catalog": [
				{"type": "compute", "endpoints": [{"region_id": "two", "interface": "public", "url": "http://two.invalid/v2.1"}]},
				{"type": "volumev3", "endpoints": [{"region_id": "two", "interface": "public", "url": "http://volumes.invalid/v3"}]}]}`
		}), tokens.Endpoint{RegionID: "one", Interface: "internal", URL: "http://one.invalid/v2.1"})
		cloud.Region = "one"
		cloud.Deployment = "prod"
		session, _ := cloud.Session(t.Context())
		session.IdentityEndpoint = somewhere + "/v3/"
		session.IdentityBase = somewhere + "/"
		id, err := openstack.NewNova(cloud, "").Attachment(t.Context(), "user", "s", "v")
		if got := fmt.Sprintf("%s %v", id, err); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
