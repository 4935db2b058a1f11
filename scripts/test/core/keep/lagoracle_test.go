package keep_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This oracle knows one rule: each available volume holds bytes that its present owner could have seen
// after a power cut. It learns from requests and from files, not from what the state knows about replicas.

// tailAt is where a volume has its second number. A restore writes it in another call than the first.
const tailAt = driverhost.MaxBlocks

// content is the two numbers in a volume.
type content struct{ head, tail int }

func readContent(path string) (content, error) {
	f, err := os.Open(path)
	if err != nil {
		return content{}, err
	}
	tail := make([]byte, numberSize)
	var c content
	_, tailErr := f.ReadAt(tail, tailAt)
	c.tail, _ = strconv.Atoi(string(tail)) // zero bytes are no number
	c.head, err = numberIn(f)
	return c, errors.Join(err, tailErr, f.Close())
}

func writeContent(path string, c content) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(fmt.Appendf(nil, "%0*d", numberSize, c.tail), tailAt)
	return errors.Join(err, putNumber(f, c.head), f.Close())
}

// tenure is what one project has had in one volume, since it last became the owner.
type tenure struct {
	past []content // all that it has had

	// possible is what a power cut may leave: any content since the last finished restore, reimage or
	// revert. The record denies all earlier ones.
	possible []content
}

func (t *tenure) add(c content) {
	t.past = append(t.past, c)
	t.possible = append(t.possible, c)
}

// watched is what the oracle knows about a volume.
type watched struct {
	tenures  map[string]*tenure // by project
	current  content            // at the last look
	awaited  *content           // the result of an overwrite that was not seen to end
	failure  uint64             // the last one before that overwrite
	lastStep situation          // the last one that changed what the bytes mean
	damaged  bool               // a replica was ever damaged
}

func (w *watched) tenureOf(project string) *tenure {
	if w.tenures[project] == nil {
		w.tenures[project] = &tenure{}
	}
	return w.tenures[project]
}

// sight is a number that a project may read, because it has written it or was given it.
type sight struct {
	project string
	number  int
}

func (h *lagHistory) show(project string, c content) {
	h.sights[sight{project, c.head}] = true
	h.sights[sight{project, c.tail}] = true
}

// checkNotDisclosed checks that a project was shown some numbers before. Zeros and garbage belong to no project.
func (h *lagHistory) checkNotDisclosed(what, project string, numbers ...int) {
	for _, n := range numbers {
		if n != 0 && n < garbage && !h.sights[sight{project, n}] {
			h.fail("disclosed: %s of %q has write %d of %q", what, project, n, h.authors[n])
		}
	}
}

// isOpen reports whether the owner of a volume can read it, or is giving it away.
func (h *lagHistory) isOpen(v *fsm.Volume) bool {
	open := []fsm.VolumeStatus{fsm.StatusAvailable, fsm.StatusInUse, fsm.StatusAwaitingTransfer}
	return slices.Contains(open, v.Status) && !h.lost[v.Site]
}

func (h *lagHistory) read(v *fsm.Volume) content {
	c, err := readContent(v.ProviderLocation)
	h.must(err)
	return c
}

// observe applies the rule to all volumes and snapshots.
func (h *lagHistory) observe() {
	h.settle()
	s := h.state()
	if !h.serves(s) {
		return
	}
	for v := range s.Volumes(0) {
		if h.isOpen(&v) {
			h.checkVolume(&v)
		}
	}
	for _, c := range h.copies() {
		sn, exists := s.Snapshot(c.id)
		v, _ := s.Volume(sn.VolumeID)
		if exists && sn.Status == fsm.StatusAvailable && c.site == v.Site && c.folder == "snapshots" {
			h.checkNotDisclosed("snapshot "+sn.ID, sn.ProjectID, c.number)
		}
	}
}

func (h *lagHistory) checkVolume(v *fsm.Volume) {
	w := h.watched[v.ID]
	owner := w.tenureOf(v.ProjectID)
	if w.awaited != nil {
		if h.lastFailure(v.ID) <= w.failure { // the record says that the overwrite has succeeded
			owner.possible = nil
		}
		owner.add(*w.awaited)
		w.awaited = nil
	}

	w.current = h.read(v)
	h.checkNotDisclosed("volume "+v.ID, v.ProjectID, w.current.head, w.current.tail)
	if !slices.Contains(owner.possible, w.current) {
		h.fail("impossible: volume %s of %q is %s with %v, want one of %v", v.ID, v.ProjectID, v.Status, w.current, owner.possible)
	}
}

// lastFailure returns the number of the last message about a failed operation on a volume, or 0.
func (h *lagHistory) lastFailure(volume string) (number uint64) {
	for f := range h.state().Failures(0) {
		if f.VolumeID == volume && f.SnapshotID == "" && f.Kind != 0 {
			number = max(number, f.Number)
		}
	}
	return number
}

// noteAccepted checks a volume that an operator has just accepted. It may have any bytes but another project's.
func (h *lagHistory) noteAccepted(v *fsm.Volume) {
	w := h.watched[v.ID]
	w.awaited = nil
	w.current = h.read(v)
	h.checkNotDisclosed("the accepted volume "+v.ID, v.ProjectID, w.current.head, w.current.tail)

	// The record no longer denies the owner's earlier contents.
	owner := w.tenureOf(v.ProjectID)
	owner.add(w.current)
	owner.possible = slices.Clone(owner.past)
}

// situation is a reason why a promoted replica must not simply become available.
type situation string

const (
	afterTransfer situation = "transfer"
	afterRestore  situation = "restore"
	afterNewKey   situation = "new key"
	afterReimage  situation = "reimage"
	afterRevert   situation = "revert"
	halfRestored  situation = "half of a restore"
	knownDamage   situation = "known damage"

	acceptedByOwner situation = "accepted for its owner"
	acceptedBack    situation = "accepted after a transfer"
)

func situations() []situation {
	return []situation{
		afterTransfer, afterRestore, afterNewKey, afterReimage, afterRevert, halfRestored, knownDamage, acceptedByOwner, acceptedBack,
	}
}

// countPromoted counts the volumes at a site whose bytes would break the rule, if they were available.
func (h *lagHistory) countPromoted(before *fsm.State, site string) {
	for v := range h.state().Volumes(0) {
		was, _ := before.Volume(v.ID)
		c, err := readContent(v.ProviderLocation)
		if err != nil || v.Site != site || was.Site == site {
			continue
		}
		w := h.watched[v.ID]
		switch {
		case slices.Contains(w.tenureOf(v.ProjectID).possible, c):
		case c.head > garbage:
			h.reached(knownDamage)
		case c.head != c.tail && h.halves[c]:
			h.reached(halfRestored)
		case w.lastStep != "":
			h.reached(w.lastStep)
		}
	}
}
