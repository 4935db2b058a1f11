package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// watch does what Lockstep needs to notice a lost node or a hanging disk, until ctx ends: it gossips and
// writes at Lockstep's intervals. It sets joined once it knows all nodes.
func watch(ctx context.Context, i, base int, dir string, joined *atomic.Bool) error {
	const gossipPorts = 6 // after those of HTTP and Raft
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.LogOutput, cfg.EnableCompression = fmt.Sprint(i), io.Discard, false
	cfg.BindAddr, cfg.BindPort, cfg.AdvertisePort = "127.0.0.1", base+gossipPorts+i, base+gossipPorts+i
	cfg.ProbeInterval, cfg.ProbeTimeout, cfg.PushPullInterval = 300*time.Millisecond, 150*time.Millisecond, 10*time.Second
	list, err := memberlist.Create(cfg)
	if err != nil {
		return err
	}
	probe, err := os.Create(filepath.Join(dir, "probe"))
	for tick := time.Tick(500 * time.Millisecond); err == nil && ctx.Err() == nil; <-tick {
		if joined.Store(list.NumMembers() == 3); !joined.Load() {
			_, _ = list.Join([]string{fmt.Sprint("127.0.0.1:", base+gossipPorts)}) // the first node may not listen yet
		}
		if _, err = probe.WriteAt([]byte{1}, 0); err == nil {
			err = probe.Sync()
		}
	}
	return err
}
