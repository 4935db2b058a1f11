package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// lastPointFile has a [lastPoint].
const lastPointFile = "last"

// lastPoint says that a volume equals a point for as long as it has a state. It only saves a reading,
// so it is neither synced nor replicated.
type lastPoint struct {
	ID     string    `json:"id"`
	Digest string    `json:"digest"`
	State  fileState `json:"state"`
}

// TakePoint implements [driverhost.PointKeeper]. It delays no write, and needs a pause in all of them.
func (d *Driver) TakePoint(ctx context.Context, req driverhost.PointRequest) error {
	volumes, err := d.pointVolumes(req, req.Site)
	if err == nil {
		err = d.takePoint(ctx, req.Token, req.ID, volumes)
	}
	if errors.Is(err, errNoJointPause) {
		err = driverhost.RetryAfter(jointTimeout, err)
	}
	if err != nil {
		return fmt.Errorf("take recovery point %.80s: %w", req.ID, err)
	}
	return nil
}

// takePoint copies without the locks of the sites, and takes them only to begin and to commit.
func (d *Driver) takePoint(ctx context.Context, token driverhost.Token, id string, volumes []pointVolume) (err error) {
	var takings []*taking
	var joint jointCapture
	defer func() {
		for _, t := range takings {
			err = errors.Join(err, t.file.source.Close(), t.draft.close())
		}
	}()
	for _, v := range volumes {
		t, err := v.beginTaking(ctx, token, id)
		if err != nil {
			return err
		}
		takings = append(takings, t)
		joint = append(joint, &t.file)
	}

	if err := joint.run(ctx); err != nil {
		return err
	}
	captured := time.Now()

	for i, t := range takings {
		t.draft.content.Source.Read = captured.UnixNano()
		if err := t.draft.flush(ctx); err != nil {
			return errors.Join(err, remove(t.draft.file(lastPointFile)))
		}
		if err := d.callAt(ctx, t.draft.site, token, d.volumeEntry(CallTakePoint, token, volumes[i].Volume), t.commit); err != nil {
			return err
		}
	}
	return nil
}

// taking is the part of one volume in a new point.
type taking struct {
	file  jointFile
	draft *pointDraft
}

func (v pointVolume) beginTaking(ctx context.Context, token driverhost.Token, id string) (*taking, error) {
	s := v.store.site
	err := s.exclusive(ctx, func(st siteState) error {
		if err := s.enter(st, token); err != nil {
			return err
		}
		if m, err := s.readSidecar(v.store.volume); err != nil || !m.Replicated {
			return errors.Join(fmt.Errorf("site %s does not replicate volume %s", s.id, v.ID), err)
		}
		return v.store.create()
	})
	if err != nil {
		return nil, err
	}

	source, err := openRead(v.path())
	if err != nil {
		return nil, err
	}
	state, err := currentState(source)
	if err != nil {
		return nil, errors.Join(err, source.Close())
	}
	draft, err := v.store.newPoint(ctx, id, blockMap{BlockSize: pointBlock, Size: state.Size, Sums: map[int64]sum{}})
	if err != nil {
		return nil, errors.Join(err, source.Close())
	}

	t := &taking{draft: draft}
	t.file.capture = capture{site: s, source: source, size: state.Size, blockSize: pointBlock, store: draft.put}
	if content, ok := v.store.knownContent(state); ok {
		t.file.known = state
		t.file.forget = func() { clear(draft.content.Sums) }
		draft.content.Sums = content.Sums
	}
	return t, nil
}

// commit adds the point to its store. The caller holds the site's lock.
func (t *taking) commit(*site) error {
	if err := t.draft.commit(); err != nil || t.file.known == (fileState{}) {
		return err
	}
	data, err := json.Marshal(lastPoint{ID: t.draft.id, Digest: t.draft.content.digest(), State: t.file.known})
	if err != nil {
		return err
	}
	_ = unsynced().swapFile(t.draft.file(lastPointFile), data) // without it, the next point reads the volume
	return nil
}

func (ps pointStore) readLast() (last lastPoint, known bool) {
	data, err := readStart(ps.file(lastPointFile), maxHeader)
	known = err == nil && json.Unmarshal(data, &last) == nil && validID(last.ID)
	return last, known
}

// knownContent returns the map of a volume that has not changed since its last point.
func (ps pointStore) knownContent(now fileState) (blockMap, bool) {
	last, known := ps.readLast()
	if !known || last.State != now {
		return blockMap{}, false
	}
	m, err := ps.read(last.ID)
	return m, err == nil && m.digest() == last.Digest
}
