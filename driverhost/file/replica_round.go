package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The values of pair.retryTime at the start of a round. A busy volume fails a switchover, but only
// misses any other round.
const (
	roundRetryTime   = time.Second
	plannedRetryTime = 2 * copyTimeout
)

// pair is one round of replication from a source to a target. Only the process that holds
// the target's replication lock may make one.
type pair struct {
	src, dst  *site
	token     driverhost.Token // token under which the source acts
	blockSize int64
	log       hclog.Logger

	hurried bool                // a failover waits for this round
	last    bool                // the last round of a planned switchover
	unread  map[string]struct{} // volumes of that switchover whose source was not read yet
	srcID   string              // id of the source's directory
	dstID   string              // id of the target's directory
	closed  string              // id of the source's closing; empty if it is open
	missed  int                 // volumes that the promotion of the source failed for
	present map[string]struct{} // complete replicas at the target
	placed  map[string]struct{} // volumes and snapshots that the target has in place
	torn    map[string]error    // why a replica cannot be updated in this round, such as a delta that cannot be applied
	copied  int64               // data copied, in bytes
	turn    turn

	srcSeen, dstSeen siteSeen         // at the start of the round
	since            driverhost.Token // see [site.inUseSince]
	caughtUp         bool             // the target's last round was complete, and from this source since then
	suspect          map[string]bool  // replicas that must be read whole
	open             map[string]bool  // files in place at the target that have a writer

	// retryTime is how long the round may still wait for pauses in the writes. Each busy volume gets
	// half of the rest, so no number of them holds up the others.
	retryTime time.Duration

	failed   map[string]error // errors of the replicas that this round could not update, by name
	partial  bool             // nothing else has failed
	recorded partialRound     // what the target has stored about that; zero if nothing

	*memory
}

// syncRecord is what a target stores about its last rounds, so that every member can
// report it.
type syncRecord struct {
	Source   string           `json:"source"` // backend id
	Token    driverhost.Token `json:"token"`  // token of the source
	Started  time.Time        `json:"started"`
	Finished time.Time        `json:"finished"`
	Copied   int64            `json:"copied_bytes"` // by the last complete round
	Total    int64            `json:"total_bytes"`  // by all complete rounds
	Tried    time.Time        `json:"tried"`        // start of the last round, complete or not
	Error    string           `json:"error,omitempty"`
	Round    string           `json:"round,omitempty"` // the last round that changed the target and has ended
}

func decodeSyncRecord(data []byte) (syncRecord, error) {
	if err := checkVersion(data); err != nil {
		return syncRecord{}, err
	}
	var r syncRecord
	if err := json.Unmarshal(data, &r); err != nil {
		return syncRecord{}, fmt.Errorf("damaged: %w", err)
	}
	return r, nil
}

// lastSync reads the record. The record is zero before the first round.
func (s *site) lastSync() (syncRecord, error) {
	data, err := readFile(s.file("synced"))
	if errors.Is(err, fs.ErrNotExist) {
		return syncRecord{}, nil
	}
	if err != nil {
		return syncRecord{}, err
	}
	return decodeSyncRecord(data)
}

// round makes every replica at the target equal to its source. If all of that succeeds,
// it records that at the target. The caller holds the replication lock.
func (p *pair) round(ctx context.Context) error {
	started := time.Now()
	if err := p.prepare(ctx); err != nil {
		return err
	}

	// Deletions come first, because on a full target they free the space for all that
	// follows.
	err := p.deleteNoted(ctx) //mutant:full-target-deletions-last
	linkFailed := failsLink(err)
	for _, step := range []func(context.Context) error{p.copyOwners, p.replaceNoted, p.releaseNoted, p.redoAll, p.reviewHeld} {
		if ends(ctx, err) {
			break
		}
		stepErr := step(ctx)
		linkFailed = linkFailed || failsLink(stepErr)
		err = errors.Join(err, stepErr)
	}

	if !ends(ctx, err) {
		copyErr := p.copyAll(ctx)
		p.partial = p.partial && !linkFailed && !p.last && p.sourceHolds() == nil
		err = errors.Join(err, copyErr)
	}

	if err == nil {
		err = p.checkUnread() //mutant:old-replica-of-an-unlisted-volume
	}
	if err == nil {
		err = p.sourceHolds()
	}
	return errors.Join(err, p.finish(ctx, started, err))
}

// prepare makes the target a secondary of the source, and drops what earlier rounds left
// unfinished.
func (p *pair) prepare(ctx context.Context) error {
	src, err := p.src.state()
	if err != nil {
		return err
	}
	p.srcID, p.closed, p.missed = src.ID, src.Closed, src.Missed
	if p.since, err = p.src.inUseSince(src); err != nil {
		return err
	}

	return p.dst.exclusive(ctx, func(st siteState) error {
		if err := st.admitReplica(p.dst.id, p.token); err != nil {
			return err
		}
		last, err := p.dst.lastSync() // without the record, this round claims the target at once
		if errors.Is(err, errNewer) {
			return fmt.Errorf("%s: %w", p.dst.file("synced"), err)
		}
		if err := p.turn.read(p.dst, last.Round); err != nil {
			return err
		}

		p.dstID = st.ID
		p.caughtUp = last.Source == p.src.id && last.Error == "" && !last.Token.Less(p.since)
		return p.follow(src, st)
	})
}

// follow makes the target a secondary of the source. St is the target's state.
func (p *pair) follow(src, st siteState) error {
	if src.Opened.Less(st.Opened) {
		return fmt.Errorf("source %s was last opened at epoch %d, before %s at epoch %d: %w",
			p.src.id, src.Opened.Epoch, p.dst.id, st.Opened.Epoch, driverhost.ErrFenced)
	}

	was := st
	if st.Role == roleDemoted {
		// A crash may have interrupted the demotion, and a writable file would count as a stray.
		if err := p.dst.setMode(modeReadOnly); err != nil {
			return err
		}
		st.Role = roleSecondary
	}

	p.srcSeen, p.dstSeen = siteSeen{p.src, src}, siteSeen{p.dst, st}
	if st.Follows.Less(p.token) {
		st.Follows = p.token
	}
	if st != was {
		if err := p.dst.writeState(st); err != nil {
			return err
		}
	}

	if err := errors.Join(p.dropUncommitted(), p.dst.dropLeftDrafts()); err != nil { //mutant:left-copies-kept-by-a-follower
		return err
	}
	if err := p.dst.dropAllFrozen(); err != nil {
		return err
	}
	p.dst.refill()
	return nil
}

// sourceHolds returns an error if the source has seen a greater token than that of this round, or its directory was
// replaced.
func (p *pair) sourceHolds() error {
	st, err := p.src.state()
	if err != nil {
		return err
	}
	if p.token.Less(st.Token) || st.ID != p.srcID {
		return fmt.Errorf("source %s has seen epoch %d claim %d meanwhile: %w",
			p.src.id, st.Token.Epoch, st.Token.Claim, driverhost.ErrFenced)
	}
	return nil
}

// copyAll updates all replicas. An error with one replica does not stop the others.
func (p *pair) copyAll(ctx context.Context) error {
	if err := p.recallNotes(); err != nil {
		return err
	}

	names, damaged := p.src.replicated(p.known)
	var err error
	if p.present, err = listSet(p.dst.file("replicas")); err != nil {
		return err
	}
	if p.placed, err = p.dst.listPlaced(); err != nil { //mutant:failback-opens-an-old-copy
		return err
	}

	// A first copy may need more space than there is, and a file in place is read whole. Neither must
	// keep existing replicas from being updated.
	var following, others []string
	for _, name := range names {
		if p.follows(name) {
			following = append(following, name)
		} else {
			others = append(others, name)
		}
	}

	var errs firstErrors
	err = p.syncAll(ctx, following, &errs)
	if err == nil {
		err = p.displaceAll(ctx, others)
	}
	if err == nil {
		err = p.syncAll(ctx, others, &errs)
	}
	if err != nil {
		return err
	}

	unlisted := p.checkListed(names)
	p.partial = len(p.failed) > 0 && p.onlyFewFailed(names) && damaged == nil && unlisted == nil
	return errors.Join(damaged, errors.Join(errs...), unlisted) //mutant:unlisted-volume-counts-as-replicated
}

// follows reports whether the target has a replica, and no file in place.
func (p *pair) follows(name string) bool {
	_, present := p.present[name]
	_, placed := p.placed[name]
	return present && !placed
}

// syncAll updates some replicas. It returns an error that ends the round, and adds the others to errs.
func (p *pair) syncAll(ctx context.Context, names []string, errs *firstErrors) error {
	for _, name := range names {
		err := p.torn[name]
		if err == nil {
			err = p.sync(ctx, name)
		}
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
		errs.add("replicate", name, err)
		if err != nil {
			p.failed[name] = err
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// finish records at the target how the round ended.
func (p *pair) finish(ctx context.Context, started time.Time, failed error) error {
	return p.onTarget(ctx, func(siteState) error {
		r, err := p.dst.lastSync()
		if errors.Is(err, errNewer) { // a damaged record is empty, and is replaced
			return err
		}

		// This record comes first, or a reader in between would take the link for broken.
		var unrecorded error
		if p.partial {
			unrecorded = p.recordPartial(started, r)
		}
		if unrecorded != nil {
			p.recorded = partialRound{}
		}

		if p.turn.own != "" {
			r.Round = p.turn.own
		}
		r.Source, r.Token, r.Tried, r.Error = p.src.id, p.token, started, ""
		if failed != nil {
			r.Error = outcome(failed)
		} else {
			r.Started, r.Finished, r.Copied, r.Total = started, time.Now(), p.copied, r.Total+p.copied
		}
		data, err := json.Marshal(r)
		if err != nil {
			return err
		}
		return errors.Join(unrecorded, p.dst.replaceVital(p.dst.file("synced"), append(data, '\n')))
	})
}

// recallNotes forgets which names are replicated, and which replicas are equal, if that may have changed.
func (p *pair) recallNotes() error {
	note, err := p.src.readNote("retyped")
	if err != nil {
		return err
	}
	if note != p.retyped {
		p.known, p.retyped = make(map[string]bool), note
	}
	note, err = p.dst.readNote(suspectsNoteFile)
	if err == nil && note != p.suspectsNote {
		p.seen = make(map[string]reading)
		p.suspectsNote = note
	}
	return err
}

// replicated lists the volumes and snapshots of a site that must be replicated. The error damaged reports a sidecar
// that cannot be read. The map known saves reading the sidecars again as long as none of them changes.
func (s *site) replicated(known map[string]bool) (list []string, damaged error) {
	names, err := listNames(s.file("meta"), isName)
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		wanted, ok := known[name]
		if !ok {
			m, err := s.readSidecar(name)
			if errors.Is(err, fs.ErrNotExist) {
				continue // deleted meanwhile
			}
			if err != nil {
				damaged = fmt.Errorf("site %s: %s: %w", s.id, name, err)
				continue
			}
			wanted = m.Replicated
			known[name] = wanted
		}
		if wanted {
			list = append(list, name)
		}
	}
	return list, damaged
}

// holds reports whether the target has a copy that a promotion would open.
func (p *pair) holds(name string) bool {
	_, present := p.present[name]
	_, placed := p.placed[name]
	return present || placed
}

// dropUncommitted removes copies that were not committed. A round that is still writing
// one of them must not continue.
func (p *pair) dropUncommitted() error {
	left, err := p.dst.uncommitted()
	if err == nil && len(left) > 0 {
		err = p.turn.claim(p.dst)
	}
	return errors.Join(err, remove(left...))
}

// uncommitted lists the copies that rounds are writing, or have left behind.
func (s *site) uncommitted() ([]string, error) {
	names, err := listNames(s.file("staging"), func(file string) bool { return !isDelta(file) })
	for i, name := range names {
		names[i] = s.file("staging", name)
	}
	return names, err
}

func isDelta(file string) bool {
	name, ok := strings.CutSuffix(file, deltaSuffix)
	return ok && isName(name)
}

// redoAll applies committed deltas. A delta that cannot be applied, for example on a full
// target, holds up only its own replica.
func (p *pair) redoAll(ctx context.Context) error {
	files, err := listNames(p.dst.file("staging"), isDelta)
	if err != nil {
		return err
	}
	for _, file := range files {
		name := strings.TrimSuffix(file, deltaSuffix)
		err := p.change(ctx, func() error { return p.redo(ctx, name) })
		if ends(ctx, err) {
			return errors.Join(err, ctx.Err())
		}
		if err != nil {
			p.torn[name] = err
		}
	}
	return nil
}

// redo applies one delta. A damaged delta may have been applied in part. Its replica is
// then useless and is copied again.
func (p *pair) redo(ctx context.Context, name string) error {
	err := p.dst.redo(ctx, name)
	if !errors.Is(err, errDelta) {
		return err
	}
	p.log.Error("copying a damaged replica again", "site", p.dst.id, "replica", name, "error", err)
	if err := p.keepOwn(ctx, name, p.dst.replica(name)); err != nil {
		return err
	}
	return remove(p.dst.blockMap(name), p.dst.replica(name), p.dst.delta(name))
}

// firstErrors holds as many errors as are worth reporting.
type firstErrors []error

func (e *firstErrors) add(what, name string, err error) {
	const most = 3
	if err != nil && len(*e) < most {
		*e = append(*e, fmt.Errorf("%s %s: %w", what, name, err))
	}
}
