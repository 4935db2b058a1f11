package cinderoptions_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

func parse(t *testing.T, options string) cinderoptions.Backend {
	t.Helper()
	b, err := cinderoptions.Parse([]byte(options))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDefaultsAreThoseOfCinder(t *testing.T) {
	t.Parallel()
	want := cinderoptions.Backend{
		Pool: "rbd", VolumeTemplate: "volume-%s", SnapshotTemplate: "snapshot-%s",
		Sites: map[string]cinderoptions.Site{
			"default": {Cluster: "ceph", User: "admin", Anonymous: true},
			"far":     {Cluster: "far", Conf: "/etc/ceph/far.conf", User: "cinder"},
		},
		MaxCloneDepth: 5, ObjectOrder: 22, Ratio: "20.0",
		Capabilities: map[string][]string{
			"volume_backend_name": {"RBD"}, "pool_name": {"RBD"}, "vendor_name": {"Open Source"}, "storage_protocol": {"ceph"},
			"driver_version": {"1.3.0"}, "reserved_percentage": {"0"}, "max_over_subscription_ratio": {"20.0"},
			"replication_enabled": {"True"}, "replication_targets": {"default", "far"},
		},
	}

	// Cinder reads the templates only from DEFAULT, so this one must not rename the images.
	got := parse(t, `{"replication_device": [{"backend_id": "far"}], "volume_name_template": "other-%s",
		"rados_connect_timeout": -1, "san_ip": "$unknown", "enable_deferred_deletion": "False"}`)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestOptionsReferencesAndSecretsAreRead(t *testing.T) {
	t.Parallel()
	want := cinderoptions.Backend{
		Pool: "ssd", VolumeTemplate: "east-%s", SnapshotTemplate: "at-%s",
		Sites: map[string]cinderoptions.Site{
			"default": {Cluster: "east", Conf: "/srv/a.conf", User: "u", SecretUUID: "$one"},
			"far":     {Cluster: "far", Conf: "/srv/b.conf", User: "u", SecretUUID: "two"},
		},
		MaxCloneDepth: 2, FlattenFromSnapshot: true, ObjectOrder: 23, SharedPool: true, PhysicalBlockSize: "4096", LogicalBlockSize: "512",
		Reserved: 7, Ratio: "1.5", Filter: "volume.size < 5", Goodness: "50",
		Capabilities: map[string][]string{
			"volume_backend_name": {"ssd-$$"}, "pool_name": {"ssd-$$"}, "vendor_name": {"us"}, "storage_protocol": {"ceph"},
			"driver_version": {"1.3.0"}, "reserved_percentage": {"7"}, "max_over_subscription_ratio": {"1.5"},
			"replication_enabled": {"True"}, "replication_targets": {"default", "far"}, "disk:fast": {"True"}, "racks": {"1", "b"},
		},
	}
	got := parse(t, `{"volume_driver": "cinder.volume.drivers.rbd.RBDDriver", "rbd_pool": "ssd", "rbd_cluster_name": "east",
		"rbd_ceph_conf": "$state_path/a.conf", "rbd_secret_uuid": "$one", "volume_backend_name": "${rbd_pool}-$$\\$",
		"replication_device": [{"backend_id": "far", "conf": "${DEFAULT.state_path}/b.conf"}], "far.secret_uuid": "two",
		"sections": {"DEFAULT": {"state_path": "/srv", "volume_name_template": "east-%s"}, "backend_defaults": {"rbd_user": "u", "rbd_pool": "hdd"}},
		"sections.DEFAULT.snapshot_name_template": "at-%s",
		"rbd_max_clone_depth": "2", "rbd_flatten_volume_from_snapshot": true, "rbd_store_chunk_size": 8, "rbd_exclusive_cinder_pool": "no",
		"disk_geometry": "512e", "reserved_percentage": 7, "max_over_subscription_ratio": 1.5,
		"filter_function": "volume.size < 5", "goodness_function": 50,
		"extra_capabilities": "{\"vendor_name\": \"us\", \"disk\": {\"fast\": true}, \"racks\": [1, \"b\"], \"api_token\": \"hidden\"}"}`)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestWhatOnlyCinderCanServeIsRefusedWithTheStep(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"replication_device": [{"backend_id": "b"}, {"backend_id": "c"}]}`: "replication_device has 2 targets",
		`{"volume_driver": "vendor.Subclass"}`:                               `volume_driver is "vendor.Subclass"`,
		`{"enable_deferred_deletion": "True"}`:                               "enable_deferred_deletion is true",
		`{"report_dynamic_total_capacity": false}`:                           "report_dynamic_total_capacity is false",
	} {
		_, err := cinderoptions.Parse([]byte(options))
		unserved, ok := errors.AsType[*cinderoptions.UnservedError](err)
		if !ok || !strings.Contains(unserved.Reason, want) || !strings.Contains(err.Error(), "driver.py, and add the option identities") {
			t.Errorf("%s: got %v, want %q and the step to driver.py", options, err, want)
		}
	}
}

func TestMistakesNameTheirOption(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"replication_device": "backend_id:b"}`:                "replication_device has the wrong form",
		`{"replication_device": [{"conf": "/b"}]}`:              `backend_id is ""`,
		`{"replication_device": [{"backend_id": "default"}]}`:   `backend_id is "default"`,
		`{"rbd_pool": ["a"]}`:                                   "rbd_pool must be a single value",
		`{"rbd_pool": "$other"}`:                                "rbd_pool refers to $other, which is not set",
		`{"rbd_pool": "$rbd_pool$rbd_pool"}`:                    "rbd_pool refers to itself",
		`{"rbd_pool": "` + strings.Repeat("x", 64<<10+1) + `"}`: "rbd_pool has more than",
		`{"rbd_store_chunk_size": 0}`:                           `rbd_store_chunk_size: "0" is not allowed`,
		`{"rbd_exclusive_cinder_pool": "maybe"}`:                `rbd_exclusive_cinder_pool: "maybe"`,
		`{"disk_geometry": "8k"}`:                               `disk_geometry: "8k"`,
		`{"extra_capabilities": "gold"}`:                        "extra_capabilities is not a JSON object",
		`{"mirroring": "snapshot"}`:                             "mirroring is not an option of rbddriver.py",
	} {
		if _, err := cinderoptions.Parse([]byte(options)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", options, err, want)
		}
	}
}
