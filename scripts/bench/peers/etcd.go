package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

// connections is how many gRPC connections the clients of etcd share. One alone would be
// the bottleneck.
const connections = 16

// startEtcd starts three members of etcd.
func startEtcd(program string) starter {
	return func(ctx context.Context, dir string, started *processes) (system, error) {
		base, err := freeport.Find(ctx, 6)
		if err != nil {
			return system{}, err
		}
		url := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", base+i) }
		var members, endpoints []string
		for i := range 3 {
			members = append(members, fmt.Sprintf("m%d=%s", i, url(3+i)))
			endpoints = append(endpoints, url(i))
		}
		for i := range 3 {
			data := filepath.Join(dir, fmt.Sprint("m", i))
			if err := started.run(ctx, data, program, "--name", fmt.Sprint("m", i), "--data-dir", filepath.Join(data, "data"), "--log-level", "error",
				"--listen-client-urls", url(i), "--advertise-client-urls", url(i),
				"--listen-peer-urls", url(3+i), "--initial-advertise-peer-urls", url(3+i),
				"--initial-cluster", strings.Join(members, ",")); err != nil {
				return system{}, err
			}
		}
		leader, follower, err := etcdRoles(ctx, endpoints)
		if err != nil {
			return system{}, err
		}
		return etcdOps(ctx, leader, follower, endpoints)
	}
}

// etcdRoles returns the endpoints of the leader and of a follower.
func etcdRoles(ctx context.Context, endpoints []string) (leader, follower string, err error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second, Context: ctx})
	if err != nil {
		return "", "", err
	}
	defer func() { _ = c.Close() }()
	err = devcluster.Await(ctx, "etcd has a leader", func() error {
		leader, follower = "", ""
		for _, at := range endpoints {
			st, err := c.Status(ctx, at)
			switch {
			case err != nil:
				return err
			case st.Leader == st.Header.MemberId:
				leader = at
			default:
				follower = at
			}
		}
		if leader == "" {
			return errors.New("etcd has no leader")
		}
		return nil
	})
	return leader, follower, err
}

// etcdOps returns the operations on a running etcd.
func etcdOps(ctx context.Context, leader, follower string, all []string) (system, error) {
	at := map[string][]*clientv3.Client{}
	for _, endpoint := range all {
		for range connections {
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 10 * time.Second, Context: ctx})
			if err != nil {
				return system{}, err
			}
			at[endpoint] = append(at[endpoint], c)
		}
	}
	value := strings.Repeat("v", valueSize)
	put := func(endpoint func(i int) string) op {
		return func(ctx context.Context, i int) error {
			_, err := at[endpoint(i)][i%connections].Put(ctx, fmt.Sprint("k", i%1000), value)
			return err
		}
	}
	get := func(endpoint string, opts ...clientv3.OpOption) op {
		return func(ctx context.Context, i int) error {
			_, err := at[endpoint][i%connections].Get(ctx, "k1", opts...)
			return err
		}
	}
	return system{name: "etcd", ops: map[work]op{
		commit:       put(func(int) string { return leader }),
		commitAtAll:  put(func(i int) string { return all[i%len(all)] }),
		read:         get(leader),
		followerRead: get(follower),
		staleRead:    get(leader, clientv3.WithSerializable()),
		staleVolume:  get(leader, clientv3.WithSerializable()),
	}}, nil
}
