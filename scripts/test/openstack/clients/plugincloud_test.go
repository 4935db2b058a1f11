//go:build clients

package clients_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"
)

type object = map[string]any

const (
	novaTime = "2006-01-02T15:04:05.000000"

	// The compute hosts of the two sites. Each is a zone of its own.
	primaryHost = "host-a"
	targetHost  = "host-b"
)

// fakeCloud stands in for Keystone, Nova and Placement. The token of a user is her name.
type fakeCloud struct {
	url string

	mu      sync.Mutex
	catalog []object
	servers map[string]*fakeServer // by ID
}

type fakeServer struct {
	name        string
	volumes     []string          // the first is the root disk
	attachments map[string]string // by volume
	isStopped   bool
	isNew       bool // only its owner's list has it
	lockReason  string
}

func newFakeCloud(t *testing.T) *fakeCloud {
	t.Helper()
	c := &fakeCloud{servers: map[string]*fakeServer{}}
	mux := http.NewServeMux()
	for pattern, answer := range map[string]func(http.ResponseWriter, *http.Request) object{
		"/v3/auth/tokens":                          c.token,
		"/v2.1":                                    computeVersion,
		"/v2.1/{$}":                                computeVersion,
		"/v2.1/os-services":                        computeServices,
		"/v2.1/os-hypervisors/detail":              hypervisors,
		"/v2.1/os-aggregates":                      nothing,
		"/v2.1/os-server-groups":                   nothing,
		"/v2.1/os-migrations":                      nothing,
		"/v2.1/servers":                            c.listServers,
		"/v2.1/servers/detail":                     c.listServers,
		"/v2.1/servers/{id}":                       c.showServer,
		"/v2.1/servers/{id}/action":                c.lockOrUnlock,
		"/v2.1/servers/{id}/os-volume_attachments": c.listAttachments,
		"/placement/":                              placement,
		"/":                                        notFound,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c.mu.Lock()
			defer c.mu.Unlock()
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(answer(w, r)) // the client may have gone
		})
	}
	listening := httptest.NewServer(mux)
	t.Cleanup(listening.Close)
	c.url = listening.URL
	return c
}

// change runs a function that reads or changes the catalog or the servers.
func (c *fakeCloud) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *fakeCloud) publish(kind, region, network, url string) {
	c.change(func() {
		endpoint := object{"region": region, "region_id": region, "interface": network, "url": url}
		c.catalog = append(c.catalog, object{"type": kind, "name": kind, "endpoints": []object{endpoint}})
	})
}

func (c *fakeCloud) token(w http.ResponseWriter, r *http.Request) object {
	name := r.Header.Get("X-Subject-Token")
	if r.Method == http.MethodPost {
		var login struct {
			Auth struct {
				Identity struct {
					Password struct{ User struct{ Name string } }
				}
			}
		}
		_ = json.NewDecoder(r.Body).Decode(&login) // without a name, the token is useless
		name = login.Auth.Identity.Password.User.Name
		w.Header().Set("X-Subject-Token", name)
		w.WriteHeader(http.StatusCreated)
	}

	named := func(id string) object { return object{"id": id, "name": id, "domain": object{"id": "default"}} }
	scope := named(project)
	roles := []object{named("member")}
	if name == serviceUser {
		scope = named(serviceProject)
		roles = []object{named("admin"), named("service")}
	}
	return object{"token": object{
		"expires_at": time.Now().Add(time.Hour).UTC().Format(novaTime) + "Z", "methods": []string{"password"},
		"catalog": c.catalog, "roles": roles, "user": named(name), "project": scope,
	}}
}

func nothing(http.ResponseWriter, *http.Request) object { return object{} }

func notFound(w http.ResponseWriter, _ *http.Request) object {
	w.WriteHeader(http.StatusNotFound)
	return object{"itemNotFound": object{"code": http.StatusNotFound, "message": "Instance could not be found."}}
}

func computeVersion(_ http.ResponseWriter, r *http.Request) object {
	self := object{"rel": "self", "href": "http://" + r.Host + "/v2.1/"}
	return object{"version": object{"id": "v2.1", "status": "CURRENT", "min_version": "2.1", "version": "2.93", "links": []object{self}}}
}

func computeServices(http.ResponseWriter, *http.Request) object {
	on := func(host string) object {
		return object{
			"id": host, "host": host, "zone": host, "binary": "nova-compute", "status": "enabled", "state": "up",
			"updated_at": time.Now().UTC().Format(novaTime),
		}
	}
	return object{"services": []object{on(primaryHost), on(targetHost)}}
}

func hypervisors(http.ResponseWriter, *http.Request) object {
	on := func(host string) object {
		return object{"id": host, "service": object{"host": host}, "vcpus": 64, "memory_mb": 65536}
	}
	return object{"hypervisors": []object{on(primaryHost), on(targetHost)}}
}

func placement(http.ResponseWriter, *http.Request) object {
	plenty := object{"capacity": 65536, "used": 0}
	summary := object{"resources": object{"VCPU": plenty, "MEMORY_MB": plenty, "DISK_GB": plenty}}
	return object{"provider_summaries": object{primaryHost: summary, targetHost: summary}}
}

func (c *fakeCloud) listServers(_ http.ResponseWriter, r *http.Request) object {
	all := []object{}
	for _, id := range slices.Sorted(maps.Keys(c.servers)) {
		isVisible := !c.servers[id].isNew || r.Header.Get("X-Auth-Token") == member
		if isVisible && id > r.URL.Query().Get("marker") {
			all = append(all, c.describe(id))
		}
	}
	return object{"servers": all}
}

func (c *fakeCloud) showServer(w http.ResponseWriter, r *http.Request) object {
	if s := c.servers[r.PathValue("id")]; s == nil || s.isNew {
		return notFound(w, r)
	}
	return object{"server": c.describe(r.PathValue("id"))}
}

func (c *fakeCloud) describe(id string) object {
	s := c.servers[id]
	volumes := []object{}
	for _, volume := range s.volumes {
		volumes = append(volumes, object{"id": volume})
	}
	described := object{
		"id": id, "name": s.name, "tenant_id": project, "image": "", "flavor": object{"vcpus": 1, "ram": 16},
		"status": "ACTIVE", "OS-EXT-STS:vm_state": "active", "OS-EXT-STS:power_state": 1,
		"OS-EXT-SRV-ATTR:host": primaryHost, "OS-EXT-AZ:availability_zone": primaryHost,
		"OS-EXT-SRV-ATTR:root_device_name": "/dev/vda", "os-extended-volumes:volumes_attached": volumes,
		"locked": s.lockReason != "", "locked_reason": s.lockReason,
	}
	if s.isStopped {
		maps.Copy(described, object{"status": "SHUTOFF", "OS-EXT-STS:vm_state": "stopped", "OS-EXT-STS:power_state": 4})
	}
	return described
}

func (c *fakeCloud) lockOrUnlock(w http.ResponseWriter, r *http.Request) object {
	var action struct {
		Lock struct {
			Reason string `json:"locked_reason"`
		}
	}
	s := c.servers[r.PathValue("id")]
	if s == nil || json.NewDecoder(r.Body).Decode(&action) != nil {
		return notFound(w, r)
	}
	s.lockReason = action.Lock.Reason
	w.WriteHeader(http.StatusAccepted)
	return object{}
}

func (c *fakeCloud) listAttachments(w http.ResponseWriter, r *http.Request) object {
	s := c.servers[r.PathValue("id")]
	if s == nil {
		return notFound(w, r)
	}
	all := []object{}
	for volume, id := range s.attachments {
		all = append(all, object{"volumeId": volume, "attachment_id": id})
	}
	return object{"volumeAttachments": all}
}
