package volume_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const host = "os-vol-host-attr:host"

func pairs(texts ...string) (all []fsm.KeyValue) {
	for pair := range slices.Chunk(texts, 2) {
		all = append(all, fsm.KeyValue{Key: pair[0], Value: pair[1]})
	}
	return all
}

func twoStorages(t *testing.T) *cloud {
	t.Helper()
	c := newCloud(t)
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{Capabilities: pairs("thin", "False", "online_extend_support", "False")})
	c.node.Report(t, "solo@bb", fsm.Abilities{Capabilities: pairs(
		"thin", "True", "iops", "900", "tier", "gold", "tier", "silver", "disk:kind", "ssd", "volume_backend_name", "array",
	)})
	return c
}

func TestAVolumeGoesWhereItsExtraSpecsAreSatisfied(t *testing.T) {
	t.Parallel()
	c := twoStorages(t)
	for want, specs := range map[any][]fsm.KeyValue{
		"vol2@aa#aa": pairs("thin", "<is> False", "vendor:hint", "x", "replication_enabled", "<is> False", "multiattach", "<is> True", "vendor_name", "Lockstep"),
		"solo@bb#bb": pairs(
			"thin", "<is> True", "capabilities:thin", "<is> yes", "capabilities:disk:kind", "ssd", "tier", "silver", "tier", "<in> ilv",
			"tier", "<or> tin <or> gold", "tier", "s== gold", "tier", "s< h", "iops", "= 800", "iops", "== 900.0", "iops", "<= 1000", "iops", "s> 1000",
			"volume_backend_name", "array", "volume_backend_name", "bb", "capabilities:volume_backend_name", "array",
		),
		nil: pairs(
			"unknown", "x", "tier", "Gold", "tier", "<or> tin <or>", "tier", "<in>", "tier", ">= 1", "iops", ">= 1000", "iops", "!= 900",
			"iops", "s< 900", "vendor_name", "nobody",
		),
	} {
		for _, spec := range specs {
			id := c.volume(obj{"size": 1, "volume_type": c.typed(obj{spec.Key: spec.Value})})
			if got := c.get("volumes/"+id).At(t, "volume", host); got != want {
				t.Errorf("%s = %s: got %v, want %v", spec.Key, spec.Value, got, want)
			}
			apitest.WantStatus(t, c.Do(http.MethodDelete, "/v3/volumes/"+id, nil), http.StatusAccepted)
		}
	}
}

func TestEveryWayOntoABackendObeysTheType(t *testing.T) {
	t.Parallel()
	c := twoStorages(t)
	thin := c.typed(obj{"thin": "<is> True"})
	plain, source := c.volume(obj{"size": 1}), c.volume(obj{"size": 1, "volume_type": thin})
	apitest.WantAnswers(t, []apitest.Answered{
		{"pools", c.get("scheduler-stats/get_pools?volume_type=" + thin), 200, `[{"name":"solo@bb#bb"}]`},
		{"their details", c.get("scheduler-stats/get_pools?detail=1"), 200, `"thin":true,"tier":["gold","silver"]`},
		{"capabilities", c.get("capabilities/solo@bb%23bb"), 200, `"volume_backend_name":"array"`},
	})
	c.node.Report(t, "solo@bb", fsm.Abilities{Capabilities: pairs("thin", "False")})
	c.node.Do(t, fsm.CreateGroupType{Type: fsm.GroupType{ID: "g", Name: "g", Specs: pairs("consistent_group_snapshot_enabled", "<is> True")}})
	group := func(volumeType string) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/groups", obj{"group": obj{"group_type": "g", "volume_types": []string{volumeType}}})
	}
	const says = "does not satisfy the extra spec thin"
	unplaced := c.volume(obj{"size": 1, "volume_type": thin})
	c.want(unplaced, "error", "status")
	apitest.WantAnswers(t, []apitest.Answered{
		{"message", c.get("messages"), 200, unplaced},
		{"reason", c.Do(http.MethodGet, "/v1/volumes/"+unplaced, nil), 200, says},
		{"retype", c.act(plain, "os-retype", obj{"new_type": thin}), 400, says},
		{"clone", c.create(obj{"source_volid": source}), 400, says},
		{"manage", c.admin.Do(http.MethodPost, "/v3/manageable_volumes", obj{"volume": obj{"host": "vol1@aa", "ref": "a", "volume_type": thin}}), 400, says},
		{"group", group(thin), 400, says},
		{"group type", group(fsm.DefaultTypeName), 400, "the spec consistent_group_snapshot_enabled"},
	})
}

func TestATypeThatOnlySeemsReplicatedIsRefused(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	for _, spec := range pairs("replication_enabled", "true", "replication_enabled", "<is> yes", "capabilities:replication_enabled", "<is> True") {
		apitest.WantStatus(t, c.create(obj{"size": 1, "volume_type": c.typed(obj{spec.Key: spec.Value})}), http.StatusBadRequest)
	}
}

func TestADriverThatReportsReplicasMayReadTheScopedSpec(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{ReportsReplicas: true})
	scoped := c.typed(obj{"capabilities:replication_enabled": "<is> True"})
	apitest.WantStatus(t, c.create(obj{"size": 1, "volume_type": scoped}), http.StatusAccepted)
}

func TestAVolumeInUseKeepsWhatItsServerCannotFollow(t *testing.T) {
	t.Parallel()
	c := twoStorages(t)
	id, limited := c.volume(obj{"size": 1}), c.typed(obj{})
	qos, _ := c.admin.Do(http.MethodPost, "/v3/qos-specs", obj{"qos_specs": obj{"name": "q", "consumer": "front-end", "read_iops_sec": "9"}}).At(t, "qos_specs", "id").(string)
	c.get("qos-specs/" + qos + "/associate?vol_type_id=" + limited)
	c.act(id, "os-attach", obj{"host_name": "h", "mountpoint": "/dev/vdb"})
	apitest.WantAnswers(t, []apitest.Answered{
		{"size", c.act(id, "os-extend", obj{"new_size": 2}), 400, "Detach it first"},
		{"limits", c.act(id, "os-retype", obj{"new_type": limited}), 400, "front-end qos specs cannot change"},
		{"another type", c.act(id, "os-retype", obj{"new_type": c.typed(obj{})}), 202, ""},
	})
}

func TestZonesPlaceVolumesAndFollowAFailover(t *testing.T) {
	t.Parallel()
	const zone = "availability_zone"
	c := newCloud(t, func(cfg *api.Config) { cfg.DefaultZone = "east" })
	c.node.Report(t, apitest.ClusterAA, fsm.Abilities{Zones: pairs("default", "east", "site-b", "west")})
	limited := c.typed(obj{"RESKEY:availability_zones": "mars, nova"})
	c.want(c.volume(obj{"size": 1, zone: "nova"}), "solo@bb#bb", host)
	c.want(c.volume(obj{"size": 1, "volume_type": limited}), "nova", zone)
	stays, moves := c.volume(obj{"size": 1}), c.volume(obj{"size": 1, "volume_type": c.typed(obj{"replication_enabled": "<is> True"})})
	snapshot := c.snapshot(moves)
	apitest.WantAnswers(t, []apitest.Answered{
		{"of a target", c.create(obj{"size": 1, zone: "west"}), 400, "'west' is invalid"},
		{"against the type", c.create(obj{"size": 1, zone: "east", "volume_type": limited}), 400, "'east' is invalid"},
		{"type without a zone", c.create(obj{"size": 1, "volume_type": c.typed(obj{"RESKEY:availability_zones": "mars"})}), 400, "zones: ['mars']"},
		{"clone elsewhere", c.create(obj{"source_volid": stays, zone: "nova"}), 400, "is in availability zone"},
	})

	c.admin.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	c.node.Finish(t, "")
	c.want(stays, "east", zone)
	c.want(moves, "west", zone)
	apitest.WantAnswers(t, []apitest.Answered{
		{"zones", c.get("os-availability-zone"), 200, `"zoneName":"west"`},
		{"services", c.get("os-services"), 200, `"zone":"west"`},
		{"volumes", c.get("volumes?with_count=1&availability_zone=west"), 200, `"count":1,`},
		{"snapshots", c.get("snapshots?availability_zone=west"), 200, snapshot},
		{"the zone that was left", c.create(obj{"size": 1, zone: "east"}), 400, "is disabled"},
		{"the home zone", c.get("os-availability-zone"), 200, `"zoneName":"east"`},
		{"while the default is disabled", c.create(obj{"size": 1}), 400, "which is not the default"},
	})
	c.node.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA}, fsm.SetServiceDisabled{Host: "vol2@aa"})
	c.want(c.volume(obj{"size": 1}), "west", zone)

	// The cluster still answers to its home zone, unless another one is really there.
	c.node.Do(t, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: fsm.ResourceVolumes, Max: -1}}})
	ofHome := c.typed(obj{"RESKEY:availability_zones": "east"})
	for _, request := range []obj{
		{"size": 1, zone: "east"},
		{"size": 1, "volume_type": ofHome},
		{"size": 1, "volume_type": ofHome, zone: "west"},
		{"source_volid": moves, zone: "east"},
		{"snapshot_id": snapshot, zone: "east"},
	} {
		c.want(c.volume(request), "west", zone)
	}
	c.node.Report(t, "solo@bb", fsm.Abilities{Zones: pairs("default", "east")})
	c.want(c.volume(obj{"size": 1, zone: "east"}), "east", zone)
}
