package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// startLockstep starts three agents with the file driver.
func startLockstep(program string) starter {
	return func(ctx context.Context, dir string, started *processes) (system, error) {
		cluster, err := devcluster.Start(ctx, program, dir)
		if err != nil {
			return system{}, err
		}
		*started = append(*started, cluster)
		all := cluster.Addrs("")
		leader, follower, err := lockstepRoles(ctx, all)
		if err != nil {
			return system{}, err
		}
		return lockstepOps(ctx, leader, follower, all)
	}
}

// lockstepRoles returns the addresses of the leader and of a follower.
func lockstepRoles(ctx context.Context, all []string) (leader, follower string, err error) {
	err = devcluster.Await(ctx, "Lockstep has a leader", func() error {
		leader, follower = "", ""
		for _, at := range all {
			raw, err := ask(ctx, http.MethodGet, at+"/v1/status", nil)
			if err != nil {
				return err
			}
			var st struct{ Node, Leader string }
			if err := json.Unmarshal(raw, &st); err != nil {
				return err
			}
			if st.Node == st.Leader {
				leader = at
			} else {
				follower = at
			}
		}
		if leader == "" {
			return errors.New("lockstep has no leader")
		}
		return nil
	})
	return leader, follower, err
}

// disablePath takes the request that is measured as a commit.
const disablePath = "/v3/admin/os-services/disable-log-reason"

func disabling() []byte {
	return fmt.Appendf(nil, `{"host":"node1@files","binary":"cinder-volume","disabled_reason":%q}`, strings.Repeat("v", valueSize))
}

// lockstepOps returns the operations on a running deployment. It creates the volume that
// they read and rename.
func lockstepOps(ctx context.Context, leader, follower string, all []string) (system, error) {
	raw, err := ask(ctx, http.MethodPost, leader+"/v3/admin/volumes", []byte(`{"volume":{"size":1,"name":"v"}}`))
	if err != nil {
		return system{}, err
	}
	var created struct{ Volume struct{ ID string } }
	if err := json.Unmarshal(raw, &created); err != nil {
		return system{}, err
	}
	volume := "/v3/admin/volumes/" + created.Volume.ID
	value := strings.Repeat("v", valueSize)
	disable := disabling()
	rename := []byte(fmt.Sprintf(`{"volume":{"name":%q}}`, value))
	send := func(method, url string, body []byte) op {
		return func(ctx context.Context, _ int) error { return call(ctx, method, url, body) }
	}
	return system{name: "lockstep", ops: map[work]op{
		commit: send(http.MethodPut, leader+disablePath, disable),
		commitAtAll: func(ctx context.Context, i int) error {
			return call(ctx, http.MethodPut, all[i%len(all)]+disablePath, disable)
		},
		renameVolume: send(http.MethodPut, leader+volume, rename),
		read:         send(http.MethodGet, leader+volume, nil),
		followerRead: send(http.MethodGet, follower+volume, nil),
		staleRead:    send(http.MethodGet, leader+"/v1/clusters/dev@files?consistency=stale", nil),
		staleVolume:  send(http.MethodGet, leader+volume+"?consistency=stale", nil),
		alive:        send(http.MethodGet, leader+"/livez", nil),
	}}, nil
}
