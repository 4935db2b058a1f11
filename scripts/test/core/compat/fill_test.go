//go:build compat

package compat_test

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Values of deployment.snapshotEvery.
const often, rarely = 5, 1 << 20

// filled is a deployment with a record of every kind, which a release has written.
type filled struct {
	*deployment

	release  version
	failover string   // id of the one that is done
	stored   []string // routes that show the records

	plain, snapshot         string // ids of a volume without a replica, and of a snapshot
	plainBytes, frozenBytes content

	late   request // created the last volume
	lateID string
}

// fill starts three nodes of a release and fills them. They end at the secondary site. Each has a
// Raft snapshot with a failed and a done failover in it, and log entries after that.
func fill(t *testing.T, r version) *filled {
	t.Helper()
	d := &filled{deployment: plan(t, r, 3), release: r}
	d.allowsAttached = r.isSince("84f3403d")
	d.configureExtras()
	d.snapshotEvery = often
	d.start(r, d.nodes...)
	d.addRecords()
	d.failToFailOver()
	d.failover = d.failOver(secondary, "planned")
	d.stored = append(d.stored, "/v1/failovers", "/v1/failovers/"+d.failover)
	d.awaitSnapshots()

	d.stop(d.nodes...)
	d.snapshotEvery = rarely
	d.start(r, d.nodes...)
	d.late = request{method: http.MethodPost, path: "/v3/volumes", body: object{"volume": replicated("late")}, key: "late"}
	answer, err := d.retry(d.late)
	must(t, err)
	d.lateID = text(answer, "volume", "id")
	must(t, d.reaches("volume", d.lateID, "status", "available"))
	must(t, d.write(d.lateID))
	d.create("snapshot", object{"volume_id": d.lateID, "name": "after"})
	d.do(http.MethodPut, "/v3/os-services/disable-log-reason", object{"host": "node3@files", "binary": "cinder-volume", "disabled_reason": "new fan"})
	return d
}

// configureExtras turns on the features that have metrics of their own, if the release has them.
func (d *filled) configureExtras() {
	if isFirst(d.release) {
		return
	}
	d.extra = object{
		"site": "berlin", "webhooks": object{"pager": object{"exec": "/bin/true"}}, "snapshots": object{"directory": d.path("backups")},
	}
}

func replicated(name string) object {
	return object{"name": name, "size": 1, "volume_type": "replicated", "metadata": object{"owner": "Zoë"}}
}

// addReplicatedType creates the volume type that replicated names, and returns its id.
func (d *deployment) addReplicatedType() string {
	d.Helper()
	kind := object{"name": "replicated", "description": "<two> sites", "extra_specs": object{"replication_enabled": "<is> True"}}
	return text(d.do(http.MethodPost, "/v3/types", object{"volume_type": kind}), "volume_type", "id")
}

func (d *filled) addRecords() {
	d.Helper()
	volumeType := d.addReplicatedType()
	d.do(http.MethodPost, "/v3/types", object{"volume_type": object{"name": "plain"}})
	d.do(http.MethodPut, "/v3/os-quota-class-sets/default", object{"quota_class_set": object{"snapshots": 21}})
	d.do(http.MethodPut, "/v3/os-quota-sets/admin", object{"quota_set": object{"volumes": 500, "volumes_replicated": 400}})

	groupType := d.do(http.MethodPost, "/v3/group_types", object{"group_type": object{
		"name": "consistent", "group_specs": object{"consistent_group_replication_enabled": "<is> True"},
	}})
	group := d.create("group", object{"name": "database", "group_type": text(groupType, "group_type", "id"), "volume_types": []string{volumeType}})
	member := replicated("member")
	member["group_id"] = group
	grouped := d.create("volume", member)
	d.do(http.MethodPost, "/v3/groups/"+group+"/action", object{"enable_replication": object{}})
	must(d.T, d.reaches("group", group, "replication_status", "enabled"))

	grown, attached := d.create("volume", replicated("grown")), d.create("volume", replicated("attached"))
	d.do(http.MethodPost, "/v3/volumes/"+grown+"/action", object{"os-extend": object{"new_size": 2}})
	must(d.T, d.reaches("volume", grown, "size", 2))
	for _, volume := range []string{grouped, grown, attached} {
		must(d.T, d.write(volume))
	}
	d.snapshot, d.frozenBytes = d.create("snapshot", object{"volume_id": grown, "name": "before"}), d.written[grown]
	must(d.T, d.write(grown))

	attachment := text(d.do(http.MethodPost, "/v3/attachments", object{"attachment": object{
		"volume_uuid": attached, "instance_uuid": "0b9c1f0e-6c53-4a7e-9d55-3f1f4f6a2c10", "connector": object{"host": "compute1"},
	}}), "attachment", "id")
	d.do(http.MethodPost, "/v3/attachments/"+attachment+"/action", object{"os-complete": nil})
	d.do(http.MethodDelete, "/v3/volumes/"+d.create("volume", replicated("deleted")), nil)

	var err error
	d.plain = d.create("volume", object{"name": "plain", "size": 1, "volume_type": "plain"})
	d.plainBytes, err = d.scribble(d.plain)
	must(d.T, err)

	d.stored = []string{
		"/v3/types", "/v3/group_types", "/v3/groups/" + group + "?list_volume=true", "/v3/volumes/detail", "/v3/snapshots/detail",
		"/v3/attachments/" + attachment, "/v3/os-quota-sets/admin?usage=true", "/v3/os-quota-class-sets/default",
	}
	if d.release.isSince("f03c42b8") {
		d.addFormat3()
	}
}

// addFormat3 adds records that came with log format 3.
func (d *filled) addFormat3() {
	d.Helper()
	private := text(d.do(http.MethodPost, "/v3/types", object{"volume_type": object{"name": "private", "os-volume-type-access:is_public": false}}), "volume_type", "id")
	d.do(http.MethodPost, "/v3/types/"+private+"/action", object{"addProjectAccess": object{"project": "shop"}})
	qos := text(d.do(http.MethodPost, "/v3/qos-specs", object{"qos_specs": object{"name": "slow", "total_iops_sec": "500"}}), "qos_specs", "id")
	d.do(http.MethodGet, "/v3/qos-specs/"+qos+"/associate?vol_type_id="+private, nil)
	offered := d.create("volume", replicated("offered"))
	d.do(http.MethodPost, "/v3/volume-transfers", object{"transfer": object{"volume_id": offered, "name": "to the shop"}})
	d.stored = append(d.stored,
		"/v3/types/"+private+"/os-volume-type-access", "/v3/qos-specs", "/v3/qos-specs/"+qos+"/associations", "/v3/volume-transfers/detail")
}

// failToFailOver requests a failover while the target has a file in place of its replicas.
func (d *deployment) failToFailOver() {
	d.Helper()
	d.save("obstacle", "")
	swap := func() { // in one step, or the driver might make the folder again
		must(d.T, unix.Renameat2(unix.AT_FDCWD, d.path("obstacle"), unix.AT_FDCWD, d.path(secondary, "replicas"), unix.RENAME_EXCHANGE))
	}
	swap()
	if failover := d.attempt(secondary, "planned"); text(failover, "phase") != "failed" {
		d.Fatalf("the failover to a broken site has not failed: %v", failover)
	}
	swap()
	d.await("all nodes serve again", d.serves)
	d.do(http.MethodPut, "/v3/clusters/enable", object{"name": cluster})
}

// awaitSnapshots waits until each node has a Raft snapshot of all that has happened. The nodes
// must take them often.
func (d *deployment) awaitSnapshots() {
	d.Helper()
	var applied float64
	for range d.nodes { // the nodes take turns
		index, _ := at(d.do(http.MethodGet, "/v1/status", nil), "applied_index").(float64)
		applied = max(applied, index)
	}
	for i := range often + 1 {
		d.do(http.MethodPut, "/v3/os-quota-sets/padding", object{"quota_set": object{"volumes": i}})
	}
	for _, n := range d.nodes {
		d.await(n.name+" has a snapshot", func() error {
			if index := d.lastSnapshot(n); index <= int(applied) {
				return fmt.Errorf("the last is of index %d, want one after %v", index, applied)
			}
			return nil
		})
	}
}

// lastSnapshot returns the index of a node's newest Raft snapshot, or 0.
func (d *deployment) lastSnapshot(n *node) (last int) {
	d.Helper()
	folders, err := os.ReadDir(d.path(n.name, "snapshots"))
	must(d.T, err)
	for _, folder := range folders {
		if parts := strings.Split(folder.Name(), "-"); len(parts) == 3 && !strings.HasSuffix(folder.Name(), ".tmp") { // TERM-INDEX-TIME
			index, err := strconv.Atoi(parts[1])
			must(d.T, err)
			last = max(last, index)
		}
	}
	return last
}
