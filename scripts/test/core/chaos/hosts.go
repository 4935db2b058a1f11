package main

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

const (
	hosts          = 2 // number of hosts that write data
	volumesPerHost = 2
	slots          = 6 // number of slots in each volume
	slotBytes      = 512
	slotStep       = 100 << 20 // distance between slots, so that each has its own blocks
	replicatedType = "replicated"
	scratchType    = "scratch" // opts out of protection, so that its volumes prevent no failback
)

// host uses some volumes like a machine that has them attached. It attaches to the active
// site, and continues for as long as the site lets it, whether or not the cluster has a
// leader.
//
// Each read and write holds the lock that every driver call also takes. The order of
// writes and the closing of the site is therefore exact, as with a real array.
type host struct {
	w       *world
	id      int
	volumes []string
	site    string // the attached site; empty: none
	epoch   uint64
	fresh   map[slot]bool // slots read since the host attached
	seq     int64
}

type slot struct {
	volume string
	number int
}

// siteToken is the part of a site's token file that hosts read.
type siteToken struct {
	Role  string           `json:"role"`
	Token driverhost.Token `json:"token"`
}

// roleActive is the role of the active site.
const roleActive = "active"

var errClosed = errors.New("the site is closed")

func (h *host) run(ctx context.Context) {
	rnd := newRand(h.w.seen.Run.Seed, uint64(2000+h.id)) //nolint:gosec // the number of hosts is small
	for wait(ctx, between(rnd, 5*time.Millisecond, 60*time.Millisecond)) {
		if h.site == "" && !h.attach(ctx) {
			continue
		}
		s := slot{h.volumes[rnd.IntN(len(h.volumes))], rnd.IntN(slots)}
		err := h.use(ctx, s, rnd.IntN(3) > 0)
		if errors.Is(err, errClosed) {
			h.site = ""
		}
	}
}

// attach attaches the host to the active site.
func (h *host) attach(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	cl, err := h.w.all.Cluster(ctx, lab.Cluster)
	if err != nil || cl.Held {
		return false
	}
	h.site, h.epoch, h.fresh = cl.ActiveBackendID, cl.Epoch, map[slot]bool{}
	return true
}

// use reads a slot, or writes to it if the host has read it since it attached.
func (h *host) use(ctx context.Context, s slot, write bool) error {
	a := access{evidence.Access{Volume: s.volume, Slot: s.number, Site: h.site, Write: write && h.fresh[s]}}
	dir := h.w.lab.SiteDir(h.site)
	err := underLock(ctx, dir, func(t siteToken) error {
		if t.Role != roleActive || t.Token.Epoch > h.epoch {
			return errClosed
		}
		a.Epoch, a.Begin = t.Token.Epoch, evidence.Now()
		if a.Write {
			h.seq++
			a.Seq = h.seq
		}
		return a.perform(dir)
	})
	a.End = evidence.Now()
	switch {
	case a.Begin == 0, err != nil && !a.Write: // the access had no effect
		return err
	case err != nil:
		a.Failed = err.Error()
	default:
		h.fresh[s] = true
	}
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	h.w.seen.Data = append(h.w.seen.Data, a.Access)
	return err
}

// access is one read or write.
type access struct{ evidence.Access }

// perform reads or writes the slot at a site.
func (a *access) perform(dir string) (err error) {
	mode := os.O_RDONLY
	if a.Write {
		mode = os.O_WRONLY
	}
	f, err := os.OpenFile(filepath.Join(dir, "volumes", "volume-"+a.Volume), mode, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	at := int64(a.Slot) * slotStep
	if !a.Write {
		content := make([]byte, slotBytes)
		if _, err := f.ReadAt(content, at); err != nil {
			return err
		}
		a.Seq = decodeSlot(a.Volume, a.Slot, content)
		return nil
	}
	if _, err := f.WriteAt(encodeSlot(a.Volume, a.Slot, a.Seq), at); err != nil {
		return err
	}
	return f.Sync()
}

// encodeSlot returns the content of a slot: the number of the write, followed by bytes
// derived from that number, the slot and the volume.
func encodeSlot(volume string, number int, seq int64) []byte {
	content := binary.BigEndian.AppendUint64(nil, uint64(seq)) //nolint:gosec // counts from 1
	for i := 0; len(content) < slotBytes; i++ {
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d %d", volume, number, seq, i))
		content = append(content, sum[:]...)
	}
	return content[:slotBytes]
}

// decodeSlot returns the number of the write that a slot holds.
func decodeSlot(volume string, number int, content []byte) int64 {
	seq := int64(binary.BigEndian.Uint64(content)) //nolint:gosec // the number that was written, or garbage
	switch string(content) {
	case string(make([]byte, slotBytes)):
		return 0
	case string(encodeSlot(volume, number, seq)):
		return seq
	}
	return evidence.Torn
}

// lockPatience is how long a host waits for a site's lock, which a stopped driver may
// hold.
const lockPatience = 500 * time.Millisecond

// underLock calls do while it holds the site's lock, which hosts share with each other.
func underLock(ctx context.Context, dir string, do func(siteToken) error) (err error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	err = awaitEvery(ctx, time.Millisecond, lockPatience, func(context.Context) error {
		return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	})
	if err != nil {
		return err
	}
	t, err := readToken(dir)
	if err != nil {
		return err
	}
	return do(t)
}

func readToken(dir string) (t siteToken, err error) {
	content, err := os.ReadFile(filepath.Join(dir, "token"))
	if err != nil {
		return t, err
	}
	return t, json.Unmarshal(content, &t)
}

func decodeClusters(content []byte) ([]client.Cluster, error) {
	var body struct {
		Clusters []client.Cluster `json:"clusters"`
	}
	err := json.Unmarshal(content, &body)
	return body.Clusters, err
}

// lookEvery is the interval at which the replication records of the sites are read.
const lookEvery = 25 * time.Millisecond

// syncedFile is the part of a site's replication record that shows a completed round.
type syncedFile struct {
	Source  string           `json:"source"`
	Token   driverhost.Token `json:"token"`
	Started time.Time        `json:"started"`
}

// watchRounds records each completed round of replication, until ctx ends.
func (w *world) watchRounds(ctx context.Context) {
	last, looked := map[string]syncedFile{}, map[string]int64{}
	for wait(ctx, lookEvery) {
		for _, site := range lab.Sites() {
			before := looked[site]
			looked[site] = evidence.Now()
			now, err := readSynced(w.lab.SiteDir(site))
			if err != nil || now == last[site] {
				continue
			}
			last[site] = now
			w.mu.Lock()
			w.seen.Rounds = append(w.seen.Rounds, evidence.Round{
				Site: site, Source: now.Source, Token: now.Token, After: before, By: evidence.Now(),
			})
			w.mu.Unlock()
		}
	}
}

func readSynced(dir string) (s syncedFile, err error) {
	content, err := os.ReadFile(filepath.Join(dir, "synced"))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	err = json.Unmarshal(content, &s)
	s.Started = s.Started.Round(0)
	return s, err
}
