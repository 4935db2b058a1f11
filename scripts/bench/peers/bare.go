package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// bareCommand makes this program a node of bare Raft: its number, the first port and its
// directory follow.
const bareCommand = "bare-node"

// startBare starts three nodes with hashicorp/raft, its write-ahead log and a map.
func startBare(ctx context.Context, dir string, started *processes) (system, error) {
	value := []byte(strings.Repeat("v", valueSize))
	leader, err := startNodes(ctx, bareCommand, dir, started, "/k1", value)
	return system{name: "raft", ops: map[work]op{
		commit: func(ctx context.Context, i int) error {
			return call(ctx, http.MethodPut, fmt.Sprint(leader, "/k", i%1000), value)
		},
		read:      func(ctx context.Context, _ int) error { return call(ctx, http.MethodGet, leader+"/k1", nil) },
		staleRead: func(ctx context.Context, _ int) error { return call(ctx, http.MethodGet, leader+"/k1?stale", nil) },
	}}, err
}

// startNodes starts three nodes, and returns the address of the first that accepts a PUT.
func startNodes(ctx context.Context, command, dir string, started *processes, path string, body []byte) (leader string, err error) {
	base, err := freeport.Find(ctx, 9)
	if err != nil {
		return "", err
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	var all []string
	for i := range 3 {
		data := filepath.Join(dir, fmt.Sprint("n", i))
		if err := started.run(ctx, data, self, command, strconv.Itoa(i), strconv.Itoa(base), data); err != nil {
			return "", err
		}
		all = append(all, fmt.Sprintf("http://127.0.0.1:%d", base+i))
	}
	err = devcluster.Await(ctx, command+" commits", func() (err error) {
		for _, leader = range all {
			if err = call(ctx, http.MethodPut, leader+path, body); err == nil {
				return nil
			}
		}
		return err
	})
	return leader, err
}

// A service is what a node does with its Raft.
type service interface {
	raft.FSM

	// serve starts the work of node i, which ends with ctx.
	serve(ctx context.Context, r *raft.Raft, i, base int, dir string) (http.Handler, error)
}

// bareNode runs one node until it gets a signal.
func bareNode(args []string, data service) error {
	if len(args) != 3 {
		return errors.New("want a number, a port and a directory")
	}
	i, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	base, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	r, err := openRaft(i, base, args[2], data)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	handler, err := data.serve(ctx, r, i, base, args[2])
	if err != nil {
		return err
	}
	srv := &http.Server{Addr: fmt.Sprintf("127.0.0.1:%d", base+i), Handler: handler, ReadHeaderTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	if err := srv.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return r.Shutdown().Error()
}

// openRaft starts Raft with the settings that made it fastest here.
func openRaft(i, base int, dir string, data raft.FSM) (*raft.Raft, error) {
	cfg := raft.DefaultConfig()
	cfg.LocalID = raft.ServerID(strconv.Itoa(i))
	cfg.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Error})
	cfg.BatchApplyCh, cfg.MaxAppendEntries = true, 256
	cfg.SnapshotThreshold = 1 << 40
	const heartbeat = 400 * time.Millisecond // that of lockstep dev, since it decides how much an idle node works
	cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = heartbeat, heartbeat, heartbeat
	log, err := wal.Open(dir)
	if err != nil {
		return nil, err
	}
	cached, err := raft.NewLogCache(512, log)
	if err != nil {
		return nil, err
	}
	at := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", base+3+i) }
	addr, err := net.ResolveTCPAddr("tcp", at(i))
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransportWithConfig(at(i), addr, &raft.NetworkTransportConfig{
		MaxPool: 3, MaxRPCsInFlight: 1, Timeout: 10 * time.Second, Logger: cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	var servers []raft.Server
	for i := range 3 {
		servers = append(servers, raft.Server{ID: raft.ServerID(strconv.Itoa(i)), Address: raft.ServerAddress(at(i))})
	}
	snapshots := raft.NewDiscardSnapshotStore()
	if err := raft.BootstrapCluster(cfg, cached, log, snapshots, transport, raft.Configuration{Servers: servers}); err != nil {
		return nil, err
	}
	return raft.NewRaft(cfg, data, cached, log, snapshots, transport)
}

// serve serves PUT and GET of a key. With ?stale, a read does not ask the others.
func (t *table) serve(_ context.Context, r *raft.Raft, _, _ int, _ string) (http.Handler, error) {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method == http.MethodPut {
			value, err := io.ReadAll(req.Body)
			if err == nil {
				err = r.Apply([]byte(req.URL.Path+"\x00"+string(value)), 10*time.Second).Error()
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			}
			return
		}
		if req.URL.RawQuery == "stale" || confirmed(w, r) {
			_, _ = w.Write(t.get(req.URL.Path))
		}
	}), nil
}

// confirmed waits until a majority has confirmed the leader. Otherwise it answers with the error.
func confirmed(w http.ResponseWriter, r *raft.Raft) bool {
	err := r.VerifyLeader().Error()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	return err == nil
}

// table is the state machine: a map.
type table struct {
	noSnapshots

	mu     sync.RWMutex
	values map[string][]byte
}

func (t *table) get(key string) []byte {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.values[key]
}

// ApplyBatch implements [raft.BatchingFSM].
func (t *table) ApplyBatch(logs []*raft.Log) []any {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range logs {
		if key, value, ok := strings.Cut(string(l.Data), "\x00"); ok {
			t.values[key] = []byte(value)
		}
	}
	return make([]any, len(logs))
}

// Apply implements [raft.FSM].
func (t *table) Apply(l *raft.Log) any { return t.ApplyBatch([]*raft.Log{l})[0] }

// noSnapshots is enough for a state machine, because no node restarts.
type noSnapshots struct{}

// Snapshot implements [raft.FSM].
func (noSnapshots) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }

// Restore implements [raft.FSM].
func (noSnapshots) Restore(io.ReadCloser) error { return errors.ErrUnsupported }
