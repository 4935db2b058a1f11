package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// errOvertaken ends a round that has lost its lock. An NFS server forgets the locks of a
// client that it has not heard from for a while. Another member can then begin a round.
var errOvertaken = errors.New("another round of replication has begun")

// turn is the right of one round to change a target. The replication lock alone is not
// enough, because it can be lost. The target therefore also records, in the file "round",
// which round has changed it last. A round claims the target with its first change,
// unless another round has claimed it since this one looked. If a round finds the claim
// of an unfinished round, it claims the target at once. The other round can then change
// nothing any more.
type turn struct {
	found string // the claim that this round found
	own   string // its own claim; empty before the first change
}

// read reads the last claim. Ended is the last round that has ended.
func (t *turn) read(dst *site, ended string) (err error) {
	t.found, err = dst.claimed()
	if err != nil || t.found == ended {
		return err
	}
	return t.claim(dst)
}

// holds returns an error if another round has claimed the target.
func (t *turn) holds(dst *site) error {
	now, err := dst.claimed()
	if err != nil {
		return err
	}
	mine := t.found
	if t.own != "" {
		mine = t.own
	}
	if now != mine { //mutant:overtaken-round-goes-on
		return fmt.Errorf("site %s: %w", dst.id, errOvertaken)
	}
	return nil
}

// claim claims the target for this round, unless the round has done that already.
func (t *turn) claim(dst *site) error {
	if t.own != "" {
		return nil
	}
	own := rand.Text()
	if err := dst.replaceVital(dst.file("round"), []byte(own+"\n")); err != nil {
		return err
	}
	t.own = own
	return nil
}

// claimed returns the round that has claimed the target last. It is empty before the
// first one.
func (s *site) claimed() (string, error) {
	data, err := readFile(s.file("round"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(data)), err
}

// ends reports whether an error ends the whole round, and not only the work on one
// replica.
func ends(ctx context.Context, err error) bool {
	return errors.Is(err, driverhost.ErrFenced) || errors.Is(err, errOvertaken) || ctx.Err() != nil
}

// onTarget calls fn under the target's lock. It returns an error if the target has been
// promoted, follows a later source, or is claimed by another round.
func (p *pair) onTarget(ctx context.Context, fn func(st siteState) error) error {
	return p.dst.exclusive(ctx, func(st siteState) error {
		if err := st.admitReplica(p.dst.id, p.token); err != nil {
			return err
		}
		if err := p.turn.holds(p.dst); err != nil {
			return err
		}
		return fn(st)
	})
}

// change is onTarget for changes to replicas. It claims the target first.
func (p *pair) change(ctx context.Context, fn func() error) error {
	return p.onTarget(ctx, func(siteState) error {
		if err := p.turn.claim(p.dst); err != nil { //mutant:target-not-claimed
			return err
		}
		return fn()
	})
}
