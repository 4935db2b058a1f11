//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// Ceph answers no request for an object in an inactive placement group, and reports no error. A probe
// finds such objects through a connection of its own, whose requests time out early.

// probeTimeout bounds one request of a probe. An object is unreadable only after two have timed out.
const probeTimeout = 3 * time.Second

// unreadableError says that one object does not answer, while other objects of its pool do.
type unreadableError struct {
	object string
	group  string // its placement group; empty if the monitors did not tell
}

func (e *unreadableError) Error() string {
	if e.group == "" {
		return fmt.Sprintf("object %s does not answer: see ceph health detail", e.object)
	}
	return fmt.Sprintf("placement group %s does not answer for object %s: see ceph health detail", e.group, e.object)
}

func isUnreadable(err error) bool {
	_, is := errors.AsType[*unreadableError](err)
	return is
}

// poolObjects returns the objects without which no volume of a pool can fail over.
func (p *pool) poolObjects() []string {
	objects := []string{p.ownName(recordObject), directoryObject, cls.MirroringObject, rosterObject, groupsObject, "rbd_info", "rbd_trash"}
	if p.isNovaPool {
		return append(objects, claimsObject)
	}
	return objects
}

// prober looks for unreadable objects in one pool. It connects when it is first used.
type prober struct{ site *site }

// probeImage returns an error if an image has an unreadable object. It does not probe the data, because
// an image can be promoted without them. Nor does it blame an image if the pool as a whole is silent.
func (r prober) probeImage(ctx context.Context, name string) error {
	return r.run(ctx, func(p *pool) error {
		object, err := p.classes().ImageParts(name, p.io.GetPoolID(), replica.RollbackSnapshots, p.probeObject)
		if !isUnanswered(err) {
			return nil
		}
		return r.confirmUnreadable(p, object)
	})
}

// probePool returns an error if one of the [pool.poolObjects] is unreadable.
func (r prober) probePool(ctx context.Context) error {
	return r.run(ctx, func(p *pool) error {
		return cmp.Or(inParallel(p.poolObjects(), func(object string) error {
			if p.probeObject(object) == nil {
				return nil
			}
			return r.confirmUnreadable(p, object)
		})...)
	})
}

// run returns only an [unreadableError]. The call that has asked for the probe meets any other fault itself.
func (r prober) run(ctx context.Context, probe func(*pool) error) (finding error) {
	_ = r.site.withPool(ctx, func(p *pool) error {
		if err := p.conn.SetConfigOption("rados_osd_op_timeout", seconds(probeTimeout)); err != nil {
			return err
		}
		finding = probe(p)
		return nil
	})
	return finding
}

// confirmUnreadable asks for an object that has timed out again, after another object has answered. So a pause
// of the whole cluster makes no object unreadable.
func (r prober) confirmUnreadable(p *pool, object string) error {
	others := allBut([]string{object}).filter(p.poolObjects())
	poolAnswers := p.probeObject(others[0]) == nil || p.probeObject(others[1]) == nil
	if !poolAnswers || p.probeObject(object) == nil {
		return nil
	}
	return &unreadableError{object: object, group: p.placementGroup(r.site.cfg.Pool, object)}
}

// probeObject returns an error only if the request for an object times out.
func (p *pool) probeObject(object string) error {
	if _, err := p.io.Stat(object); isUnanswered(err) {
		return err
	}
	return nil
}

// allPlacementGroupsServe reports whether the monitors say that each placement group of the cluster
// answers requests. That costs the OSDs nothing.
func (s *site) allPlacementGroupsServe(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := runCancellable(ctx, func() (status replica.ClusterStatus, err error) {
		err = s.withPool(ctx, func(p *pool) error { return p.askMonitor(map[string]string{"prefix": "status"}, &status) })
		return status, err
	})
	return err == nil && status.AllGroupsServe()
}

// placementGroup returns the id of an object's placement group, or "" if the monitors do not tell.
func (p *pool) placementGroup(poolName, object string) string {
	answer, _, err := p.conn.MonCommand(fmt.Appendf(nil, `{"prefix": "osd map", "format": "json", "pool": %q, "object": %q}`, poolName, object))
	var mapped struct {
		Group string `json:"pgid"`
	}
	if err != nil || json.Unmarshal(answer, &mapped) != nil {
		return ""
	}
	return mapped.Group
}
