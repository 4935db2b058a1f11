package file

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const reopenedFile = "reopened"

// reopening is a range of tokens under which a site was opened, without following another in between.
type reopening struct {
	First driverhost.Token `json:"first"`
	Last  driverhost.Token `json:"last"`
}

// inUseSince returns the token since which only users have changed the site's volumes.
func (s *site) inUseSince(st siteState) (driverhost.Token, error) {
	note, err := s.readNote(reopenedFile)
	var r reopening
	decodeErr := json.Unmarshal([]byte(note), &r)

	// An empty note does not decode. A note that ends before the latest opening is out of date.
	noteIsCurrent := decodeErr == nil && !r.Last.Less(st.Opened)
	if noteIsCurrent {
		return r.First, nil
	}
	return st.Opened, err
}

// noteReopening extends the range of tokens that inUseSince reads. Call it before the site is opened
// under its token, with the site's lock held.
func (s *site) noteReopening(st siteState) error {
	if st.Role == roleSecondary || st.Opened == st.Token {
		return nil
	}
	first, err := s.inUseSince(st)
	if err != nil {
		return err
	}
	data, err := json.Marshal(reopening{First: first, Last: st.Token})
	if err != nil {
		return err
	}
	return s.replaceVital(s.file(reopenedFile), append(data, '\n'))
}

// origin is what a round knows about the descent of a source.
type origin struct {
	promoted seal      // of the replica that the source was
	line     string    // names the source, for as long as each of its states descends from the earlier ones
	content  *blockMap // nil unless the source was read
	inode    uint64    // likewise
}

// originOf returns the origin of a source without reading the source's data.
func (p *pair) originOf(name string) origin {
	promoted := p.src.readSeal(name)
	if promoted.exists() && !p.src.lacksReplica(name) {
		promoted = seal{} // the seal belongs to a replica that was not promoted
	}

	line := fmt.Sprintf("%s.%d.%d.%s", p.srcID, p.since.Epoch, p.since.Claim, promoted.Fork)
	return origin{promoted: promoted, line: line}
}

// originAfter is originOf for a source that was just read, and then had this state. If it differs
// from its seal without a write, it was damaged when it was promoted, and has no ancestors.
func (p *pair) originAfter(name string, content blockMap, state fileState) (o origin, err error) {
	o = p.originOf(name)
	o.content = &content
	o.inode = state.Inode

	if state.unwrittenSince(o.promoted.Replica) && !o.promoted.describes(content.digest()) { //mutant:rotten-source-keeps-its-ancestors
		p.log.Error("promoted file is damaged", "site", p.src.id, "name", name)
		o.promoted = seal{}
		err = p.src.breakSeal(name)
	}
	return o, err
}

// readOrigin reads a source, unless it is gone.
func (p *pair) readOrigin(ctx context.Context, name string) (origin, error) {
	content, err := readBlocks(ctx, p.src.place(name), p.blockSize)
	if errors.Is(err, fs.ErrNotExist) {
		return p.originOf(name), nil
	}

	state, _, stateErr := look(p.src.place(name))
	if err := errors.Join(err, stateErr); err != nil {
		return origin{}, err
	}
	return p.originAfter(name, content, state)
}

// examined is a copy of a volume or a snapshot, with what it really holds.
type examined struct {
	name     string
	seal     seal
	recorded *blockMap // what replication has put there; nil if unknown
	state    fileState // before it was read
	content  blockMap
}

// examine finds out what the copy at a path holds. It reads it, unless it has a map and an intact seal.
func (e *examined) examine(ctx context.Context, path string, blockSize int64) (err error) {
	if e.recorded != nil {
		blockSize = e.recorded.BlockSize
	}
	var hole bool
	e.state, hole, err = look(path)
	switch {
	case err != nil:
	case hole:
		e.content = blockMap{BlockSize: blockSize, Size: e.state.Size}
	case e.recorded != nil && e.seal.intact(e.state):
		e.content = *e.recorded
	default:
		e.content, err = readBlocks(ctx, path, blockSize)
	}
	return err
}

// altered reports whether the copy differs from its map.
func (e *examined) altered() bool {
	return e.recorded != nil && (e.content.Size != e.recorded.Size || !e.content.sameData(*e.recorded))
}

// ancestor reports whether a copy is known to have no write that its source never had. Only such a
// copy may be overwritten or deleted.
func (p *pair) ancestor(e examined, o origin) bool {
	if e.altered() && e.state.unwrittenSince(e.seal.Replica) { //mutant:late-write-taken-for-damage
		e.content = *e.recorded // damage is no write
	}

	// An empty copy has nothing to lose, and neither has one that equals its source.
	empty := len(e.content.Sums) == 0
	sourceWasRead := o.content != nil
	if empty || (sourceWasRead && o.content.sameData(e.content)) {
		return true
	}
	if sourceWasRead && isSnapshot(e.name) {
		return false // a snapshot never changes, so one of the two is damaged
	}

	// The copy is an ancestor if it was replicated from the source's current line, and is unchanged since.
	digest := e.content.digest()
	sealed := e.seal.describes(digest)
	sealedOnCurrentLine := sealed && o.line != "" && e.seal.Line == o.line
	if sealedOnCurrentLine || p.copiedFrom(e, o) {
		return true
	}

	// Otherwise the copy must equal a version in the source's history, or precede one on the same line.
	return slices.ContainsFunc(p.sinceParting(e, o.promoted.History), func(v contentVersion) bool {
		behind := 0 < e.seal.NoWritesAfter && e.seal.NoWritesAfter < v.AllWritesBefore //mutant:newer-replica-overwritten
		precedesVersion := sealed && v.Line == e.seal.Line && behind
		return v.Digest == digest || precedesVersion
	})
}

// sinceParting returns the end of a history, from the last line (see [origin]) that the copy shares with it. If the
// copy equals an earlier version, a user has restored that version, which counts as a write.
func (p *pair) sinceParting(e examined, history []contentVersion) []contentVersion {
	for i, v := range slices.Backward(history) {
		shared := func(own contentVersion) bool { return own.Line != "" && own.Line == v.Line }
		if strings.HasPrefix(v.Line, p.dstID+".") || slices.ContainsFunc(e.seal.History, shared) { //mutant:reverted-copy-overwritten
			return history[i:]
		}
	}
	return history
}

// copiedFrom reports whether the map of a replica shows that it follows this source. That counts
// after a crash has left its seal behind, and for the replicas of a release without seals.
func (p *pair) copiedFrom(e examined, o origin) bool {
	matchesMap := e.recorded != nil && !e.altered()
	if !matchesMap || !p.ofSource(e.recorded.Source) {
		return false
	}

	// If the replica has a seal, or the source has begun a new line, only the line counts.
	hasSeal := e.seal.Line != "" || len(e.seal.History) > 0
	sourceForked := o.promoted.Fork != ""
	if hasSeal || sourceForked {
		return e.seal.Line == o.line
	}

	sameSourceFile := o.inode != 0 && e.recorded.Source.Inode == o.inode
	return p.caughtUp || sameSourceFile
}

// keepOwn quarantines the target's copy at a path, unless it is an ancestor of its source. The caller
// holds the target's lock, and is about to remove that copy.
func (p *pair) keepOwn(ctx context.Context, name, path string) error {
	e := examined{name: name, seal: p.dst.readSeal(name)}
	if m, err := p.dst.readMap(name); err == nil && path == p.dst.replica(name) {
		e.recorded = &m
	}

	openForWriting := path == p.dst.place(name) && hasWriter(path)
	if err := e.examine(ctx, path, p.blockSize); errors.Is(err, fs.ErrNotExist) || errors.Is(err, errLink) {
		return nil
	} else if err != nil {
		return err
	}

	// A committed delta may have been applied in part, so the map stands for the replica's content.
	o := p.originOf(name)
	if torn, _ := exists(p.dst.delta(name)); torn && e.recorded != nil {
		e.content = *e.recorded
		if !p.copiedFrom(e, o) { // only its line tells what the delta holds
			return p.dst.moveAside(name, path)
		}
	}

	// A copy from another line may need a comparison with the source's data.
	var err error
	if e.seal.Line != o.line {
		o, err = p.readOrigin(ctx, name)
	}
	switch {
	case err != nil:
		return err
	case !p.ancestor(e, o): //mutant:note-deletes-own-data
		return p.dst.moveAside(name, path)
	case openForWriting:
		return p.dst.hold(e)
	}
	return nil
}
