package assess_test

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
)

const (
	rbdDriver = "cinder.volume.drivers.rbd.RBDDriver"
	healthy   = `{"id": "root", "lag_seconds": 12}`
)

type row = map[string]any

// cloud is a Cinder with one replicated volume, from which one server boots. It is its own Nova,
// whose methods that change something panic.
type cloud struct {
	assess.Nova

	tables  map[string][]row
	config  map[string]map[string]string
	server  instances.Server
	spare   int64  // vCPUs at the target
	reader  string // a shell script in place of rbdassess.py
	options assess.Options
}

func newCloud() *cloud {
	conf := "[rbd]\nvolume_driver = " + rbdDriver + "\nreplication_device = backend_id:site-b,conf:b.conf\n"
	c := &cloud{
		config: map[string]map[string]string{"rbd": {"replication_device": "site-b", "volume_driver": rbdDriver}},
		tables: map[string][]row{
			"services":                {{"host": "a@rbd", "binary": "cinder-volume", "updated_at": time.Now()}},
			"volume_types":            {{"id": "gold", "name": "gold"}, {"id": "plain", "name": "__DEFAULT__"}},
			"volume_type_extra_specs": {{"volume_type_id": "gold", "key": "replication_enabled", "value": "<is> True"}},
			"volume_attachment":       {{"id": "at", "volume_id": "root", "attach_status": "attached", "instance_uuid": "web"}},
		},
		server: instances.Server{ID: "web", Host: "one", State: instances.Active, Volumes: []string{"root"}, Flavor: room.Flavor{CPUs: 1}},
		spare:  1,
	}
	c.options = assess.Options{
		MaxLoss:      time.Minute,
		Files:        []cinderconf.File{{Path: "cinder.conf", Content: []byte(conf)}},
		Nova:         c,
		ComputeHosts: map[string][]string{"default": {"east"}, "site-b": {"west"}},
		Progress:     func(string) {},
		Warn:         func(string) {},
	}
	c.addVolume("root", row{"status": "in-use", "attach_status": "attached"})
	c.setReplicas(healthy)
	return c
}

func (c *cloud) addVolume(id string, more row) {
	earlier := time.Now().Add(-time.Hour)
	volume := row{
		"id": id, "project_id": "shop", "size": 10, "status": "available", "volume_type_id": "gold",
		"host": "a@rbd#pool", "created_at": earlier, "launched_at": earlier,
	}
	maps.Copy(volume, more)
	c.tables["volumes"] = append(c.tables["volumes"], volume)
}

func (c *cloud) setReplicas(list string) {
	c.reader = `echo '{"targets": {"site-b": {"replicas": [` + list + `]}}}'`
}

func (c *cloud) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	return []instances.Server{c.server}, time.Now(), nil
}

func (*cloud) Hosts(context.Context) ([]instances.Host, error) {
	return []instances.Host{{Name: "one", Zone: "nova", Up: true}, {Name: "two", Zone: "nova", Up: true}}, nil
}

func (*cloud) Aggregates(context.Context) ([]room.Aggregate, error) {
	return []room.Aggregate{{Name: "east", Hosts: []string{"one"}}, {Name: "west", Hosts: []string{"two"}}}, nil
}

func (*cloud) Groups(context.Context) ([]room.Group, error) { return nil, nil }

func (c *cloud) Capacity(context.Context) (*room.Capacity, error) {
	free := room.Flavor{CPUs: c.spare}.Need()
	return &room.Capacity{Hosts: map[string]room.Stock{"two": {Free: free, Largest: free}}}, nil
}

// assess writes a program and runs it, which can fail with ETXTBSY in parallel tests.
func (c *cloud) assess(t *testing.T) (*assess.Report, error) {
	t.Helper()
	var file bytes.Buffer
	w := dump.NewWriter(&file, dump.Header{At: time.Now(), Config: c.config})
	for table, rows := range c.tables {
		for _, r := range rows {
			w.Add(table, r)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	records, err := convert.Read(&file, nil)
	if err != nil {
		t.Fatal(err)
	}
	python := filepath.Join(t.TempDir(), "python")
	if err := os.WriteFile(python, []byte("#!/bin/sh\n"+c.reader+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.options.Python = assess.Python(python)
	return assess.Run(t.Context(), records, c.options)
}
