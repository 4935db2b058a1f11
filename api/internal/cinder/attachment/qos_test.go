package attachment_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestConnectionsCarryTheLimitsOfTheHypervisor(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Connect = func(context.Context, string, api.Connection) (json.RawMessage, error) {
			return json.RawMessage(`{"driver_volume_type": "rbd", "data": {"qos_specs": null}}`), nil
		}
	}))
	kind := fmt.Sprint(c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "limited"}}).At(t, "volume_type", "id"))
	volume := apitest.CreateVolume(t, c, obj{"size": 3, "volume_type": kind})
	n.Work(t)
	made := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "connector": obj{"host": "h"}}})
	path := fmt.Sprint("/v3/attachments/", made.At(t, "attachment", "id"))
	for _, tt := range []struct {
		consumer    fsm.Consumer
		specs, want string
	}{
		{fsm.ConsumerBackEnd, "read_iops_sec=5", `null`},
		{fsm.ConsumerFrontEnd, "read_iops_sec=5 read_iops_sec_max=9", `{"read_iops_sec":"5","read_iops_sec_max":"9"}`},
		{fsm.ConsumerBoth, "total_bytes_sec_per_gb=5", `{"total_bytes_sec":15}`},
		{fsm.ConsumerBoth, "read_iops_sec_per_gb=5 read_iops_sec_per_gb_min=20", `{"read_iops_sec":20}`},
		{fsm.ConsumerBoth, "read_iops_sec_max=9 read_iops_sec_per_gb=4000000000000000000", `{"read_iops_sec":9}`},
		{fsm.ConsumerBoth, "read_iops_sec_per_gb=many", `{"read_iops_sec_per_gb":"many"}`},
	} {
		create := fsm.CreateQoS{ID: "q", Name: "q", Consumer: tt.consumer}
		for spec := range strings.FieldsSeq(tt.specs) {
			key, value, _ := strings.Cut(spec, "=")
			create.Specs = append(create.Specs, fsm.KeyValue{Key: key, Value: value})
		}
		n.Do(t, create, fsm.AssociateQoS{ID: "q", TypeID: kind})
		for _, connects := range []bool{false, true} {
			n.Do(t, fsm.MemberSwitched{Host: "vol1@aa", Epoch: 1, ActiveBackendID: "default", Connects: connects})
			apitest.WantAnswers(t, []apitest.Answered{{tt.specs, c.Do(http.MethodGet, path, nil), 200, `"qos_specs":` + tt.want}})
		}
		n.Do(t, fsm.DeleteQoS{ID: "q", Force: true})
	}
}
