//go:build decide

package decide_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

type object = map[string]any

const (
	cloudAddress     = bmcAddress + ":5000"
	project          = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	oldHost, newHost = "old", "new"
	novaTime         = "2006-01-02T15:04:05.000000"
)

// cloud stands in for Keystone, Nova and Placement. A server has the ID of its only volume.
type cloud struct {
	t      *testing.T
	cinder string // URL
	boot   func(host, server string) error

	mu         sync.Mutex
	servers    map[string]instance
	oldHostEnd time.Time // of its heartbeats
}

type instance struct{ host, attachment string }

func (c *cloud) serve() {
	mux := http.NewServeMux()
	for pattern, answer := range map[string]func(id string) object{
		"/":                                func(string) object { return object{} },
		"/v3/auth/tokens":                  token,
		"/v2.1/os-services":                c.services,
		"/v2.1/os-hypervisors/detail":      hypervisors,
		"/placement/allocation_candidates": candidates,
		"/v2.1/servers/detail":             c.listServers,
		"/v2.1/servers/{id}":               func(id string) object { return object{"server": c.server(id)} },
		"/v2.1/servers/{id}/os-volume_attachments": func(id string) object {
			return object{"volumeAttachments": []object{{"volumeId": id, "attachment_id": c.servers[id].attachment}}}
		},
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c.mu.Lock()
			defer c.mu.Unlock()
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("X-Subject-Token", "token")
			if r.Method == http.MethodPost {
				w.WriteHeader(http.StatusCreated)
			}
			_ = json.NewEncoder(w).Encode(answer(r.PathValue("id"))) // the node may have been killed
		})
	}
	mux.HandleFunc("/v2.1/servers/{id}/action", c.evacuate)
	listener, err := new(net.ListenConfig).Listen(c.t.Context(), "tcp", cloudAddress)
	must(c.t, err)
	server := &http.Server{Handler: mux}
	go func() { _ = server.Serve(listener) }()
	c.t.Cleanup(func() { _ = server.Close() })
}

func token(string) object {
	named := func(name string) object { return object{"id": name, "name": name} }
	admin := object{"id": project, "name": "admin", "domain": named("default")}
	return object{"token": object{
		"expires_at": time.Now().Add(time.Hour).UTC().Format(novaTime) + "Z", "catalog": []object{},
		"roles": []object{named("admin"), named("service")}, "user": admin, "project": admin,
	}}
}

func (c *cloud) services(string) object {
	var all []object
	for _, host := range []string{oldHost, newHost} {
		heartbeat, state := time.Now(), "up"
		if host == oldHost && !c.oldHostEnd.IsZero() {
			heartbeat = c.oldHostEnd
		}
		if time.Since(heartbeat) > time.Minute {
			state = "down"
		}
		all = append(all, object{
			"id": host, "host": host, "zone": host, "binary": "nova-compute", "status": "enabled",
			"state": state, "updated_at": heartbeat.UTC().Format(novaTime),
		})
	}
	return object{"services": all}
}

func hypervisors(string) object {
	of := func(host string) object {
		return object{"id": host, "service": object{"host": host}, "vcpus": 64, "memory_mb": 65536}
	}
	return object{"hypervisors": []object{of(oldHost), of(newHost)}}
}

func candidates(string) object {
	plenty := object{"capacity": 65536, "used": 0}
	summary := object{"resources": object{"VCPU": plenty, "MEMORY_MB": plenty, "DISK_GB": plenty}}
	return object{"provider_summaries": object{oldHost: summary, newHost: summary}}
}

func (c *cloud) listServers(string) object {
	all := []object{}
	for id := range c.servers {
		all = append(all, c.server(id))
	}
	return object{"servers": all}
}

func (c *cloud) server(id string) object {
	return object{
		"id": id, "name": id, "tenant_id": project, "image": "", "flavor": object{"vcpus": 1, "ram": 16},
		"status": "ACTIVE", "OS-EXT-STS:vm_state": "active", "OS-EXT-STS:power_state": 1,
		"OS-EXT-SRV-ATTR:host": c.servers[id].host, "OS-EXT-AZ:availability_zone": c.servers[id].host,
		"OS-EXT-SRV-ATTR:root_device_name": "/dev/vda", "os-extended-volumes:volumes_attached": []object{{"id": id}},
	}
}

func (c *cloud) evacuate(w http.ResponseWriter, r *http.Request) {
	if body, _ := io.ReadAll(r.Body); !bytes.Contains(body, []byte("evacuate")) {
		c.t.Errorf("Nova was asked for %s", body)
	} else if err := c.place(r.PathValue("id"), newHost); err != nil { //nolint:contextcheck // an evacuation outlasts its request
		c.t.Error(err)
	}
	fmt.Fprint(w, "{}")
}

// place attaches a server's volume on a host, as Nova does, and boots the server there.
func (c *cloud) place(id, host string) error {
	var created struct{ Attachment struct{ ID string } }
	err := c.askCinder(http.MethodPost, "", object{"attachment": object{"volume_uuid": id, "instance_uuid": id}}, &created)
	c.mu.Lock()
	before := c.servers[id]
	c.servers[id] = instance{host, created.Attachment.ID}
	c.mu.Unlock()
	if before.attachment != "" {
		err = errors.Join(err, c.askCinder(http.MethodDelete, "/"+before.attachment, nil, nil))
	}
	path := "/" + created.Attachment.ID
	return errors.Join(err,
		c.askCinder(http.MethodPut, path, object{"attachment": object{"connector": object{"host": host, "mountpoint": "/dev/vda"}}}, nil),
		c.askCinder(http.MethodPost, path+"/action", object{"os-complete": nil}, nil),
		c.boot(host, id))
}

func (c *cloud) askCinder(method, path string, body object, into any) error {
	content, errBody := json.Marshal(body)
	request, err := http.NewRequestWithContext(c.t.Context(), method, c.cinder+"/v3/attachments"+path, bytes.NewReader(content))
	if err := errors.Join(errBody, err); err != nil {
		return err
	}
	request.Header = http.Header{
		"X-Auth-Token": {"token"}, "X-Service-Token": {"token"},
		"Content-Type": {"application/json"}, "Openstack-Api-Version": {"volume 3.54"},
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	content, err = io.ReadAll(response.Body)
	switch {
	case response.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("%s attachments%s: %s", method, path, content)
	case into != nil:
		return json.Unmarshal(content, into)
	}
	return err
}
