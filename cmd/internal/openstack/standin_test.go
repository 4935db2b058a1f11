package openstack_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

type object = map[string]any

// standIn answers the lists of a large cloud in the form and the pages of Nova, but without its delay.
type standIn struct {
	lists     map[string][]object // by key, sorted by id
	providers object
}

func serverID(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

// newStandIn has 50 servers on each host of az1, and as many hosts in az2. Each fifth server is in a group.
func newStandIn(count int) *standIn {
	s, hosts := &standIn{lists: map[string][]object{}, providers: object{}}, count/50
	add := func(key string, row object) { s.lists[key] = append(s.lists[key], row) }
	host := func(n int) string { return fmt.Sprintf("compute%03d", n) }
	for n := range 2 * hosts {
		add("services", object{"id": host(n), "host": host(n), "zone": fmt.Sprint("az", 1+n/hosts), "state": "up", "status": "enabled"})
		add("hypervisors", object{"id": host(n), "service": object{"host": host(n)}, "vcpus": 64, "memory_mb": 1 << 19})
		s.providers[host(n)] = object{"resources": object{
			"VCPU": object{"capacity": 256}, "MEMORY_MB": object{"capacity": 1 << 19}, "DISK_GB": object{"capacity": 1000},
		}}
	}
	for n := range count {
		if add("servers", serverRow(n, host(n%hosts))); n%10 == 0 {
			add("server_groups", object{"id": serverID(n), "policy": "anti-affinity", "members": []string{serverID(n), serverID(n + 1)}})
		}
	}
	return s
}

func serverRow(n int, host string) object {
	const ext, at = "OS-EXT-SRV-ATTR:", "2026-01-01T00:00:00Z"
	id, name, hash := serverID(n), fmt.Sprint("server", n), strings.Repeat("a", 32)
	return object{
		"id": id, "name": name, "status": "ACTIVE", "tenant_id": hash, "user_id": hash, "hostId": hash, "image": "", "created": at, "updated": at,
		"metadata": object{"lockstep:priority": strconv.Itoa(n % 7)}, "accessIPv4": "", "accessIPv6": "", "progress": 0, "config_drive": "",
		"key_name": "key", "locked": false, "description": nil, "tags": []string{}, "host_status": "UP", "security_groups": []object{{"name": "default"}},
		"flavor":    object{"vcpus": 2, "ram": 2048 << (n % 3), "disk": 20, "ephemeral": 0, "swap": 0, "original_name": "m1", "extra_specs": object{}},
		"addresses": object{"net": []object{{"version": 4, "addr": "192.0.2.1", "OS-EXT-IPS:type": "fixed", "OS-EXT-IPS-MAC:mac_addr": "fa:16:3e:00:00:01"}}},
		"links":     []object{{"rel": "self", "href": somewhere + "/v2.1/servers/" + id}, {"rel": "bookmark", "href": somewhere + "/servers/" + id}},

		"OS-DCF:diskConfig": "MANUAL", "OS-EXT-AZ:availability_zone": "az1", "OS-SRV-USG:launched_at": at, "OS-SRV-USG:terminated_at": nil,
		"OS-EXT-STS:task_state": nil, "OS-EXT-STS:vm_state": "active", "OS-EXT-STS:power_state": 1,
		ext + "host": host, ext + "instance_name": name, ext + "hypervisor_hostname": host, ext + "reservation_id": "r-00000000", ext + "launch_index": 0,
		ext + "hostname": name, ext + "kernel_id": "", ext + "ramdisk_id": "", ext + "root_device_name": "/dev/vda", ext + "user_data": nil,
		"os-extended-volumes:volumes_attached": []object{{"id": id, "delete_on_termination": false}},
	}
}

func (s *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := object{"provider_summaries": s.providers}
	if path, ofNova := strings.CutPrefix(r.URL.Path, "/v2.1/"); ofNova {
		answer = s.page(strings.NewReplacer("os-", "", "/detail", "", "-", "_").Replace(path), r)
	}
	if err := json.NewEncoder(w).Encode(answer); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func (s *standIn) page(key string, r *http.Request) object {
	const maxLimit = 1000
	rows, query := s.lists[key], r.URL.Query()
	from, _ := strconv.Atoi(query.Get("offset"))
	limit, _ := strconv.Atoi(query.Get("limit"))
	if at, ok := slices.BinarySearchFunc(rows, query.Get("marker"), func(row object, id string) int { return cmp.Compare(fmt.Sprint(row["id"]), id) }); ok {
		from = at + 1
	}
	end := from + min(cmp.Or(limit, maxLimit), maxLimit)
	answer := object{key: rows[from:min(end, len(rows))]}
	if end <= len(rows) {
		answer[key+"_links"] = []object{{"rel": "next"}}
	}
	return answer
}
