//go:build ceph

package rbd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// recordObject is the object in a pool that holds its record. In Nova's pool, each backend has its own.
const recordObject = "lockstep"

// maxRecord is more than a record can have, in bytes.
const maxRecord = 1024

// errRecordChanged means that somebody else has changed the record meanwhile.
var errRecordChanged = errors.New("the record of the site has changed")

// readRecord returns the pool's record, decoded and as stored. Both are empty without a record.
func (p *pool) readRecord() (r siteRecord, raw []byte, err error) {
	raw = make([]byte, maxRecord)
	n, err := p.io.Read(p.ownName(recordObject), raw, 0)
	if cephCode(err) == codeNotFound {
		return siteRecord{}, nil, nil
	}
	if err == nil {
		raw = raw[:n]
		r, err = decodeRecord(raw)
	}
	if err != nil {
		return siteRecord{}, nil, fmt.Errorf("read the record of the site: %w", err)
	}
	return r, raw, nil
}

// compareAndSwapRecord writes a record if the pool still has the old one. The OSD compares and writes in
// one step.
func (p *pool) compareAndSwapRecord(old []byte, r siteRecord) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}

	op := rados.CreateWriteOp()
	defer op.Release()
	if old == nil {
		op.Create(rados.CreateExclusive)
	} else {
		op.AssertExists()
		op.CmpExt(old, 0)
	}
	op.WriteFull(raw)

	err = op.Operate(p.io, p.ownName(recordObject), evenIfFull)
	if c := cephCode(err); c == codeExists || c == codeNotFound || c <= codeDiffers {
		return errRecordChanged
	}
	if err != nil {
		return fmt.Errorf("write the record of the site: %w", err)
	}
	return nil
}

// codeDiffers is the error of a comparison that differs in the first byte. Each further
// byte that is equal subtracts 1.
const codeDiffers = -4095

func (r *siteRecord) refuseLower(token driverhost.Token) error {
	if token.Less(r.Token) {
		return fmt.Errorf("%w: the site has epoch %d claim %d, the call %d and %d",
			driverhost.ErrFenced, r.Token.Epoch, r.Token.Claim, token.Epoch, token.Claim)
	}
	return nil
}

// admitToken fences out stale callers. It returns [driverhost.ErrFenced] if the site has seen a greater
// token, and otherwise stores this one. Every call that changes the storage begins with it.
//
// change, if not nil, edits the record in the same write, and still sees the old token. It runs again
// if another caller has written the record meanwhile.
func (p *pool) admitToken(ctx context.Context, token driverhost.Token, change func(*siteRecord)) error {
	for {
		stored, raw, err := p.readRecord()
		if err != nil {
			return err
		}
		if err := stored.refuseLower(token); err != nil {
			return err
		}

		updated := stored
		if change != nil {
			change(&updated)
		}
		updated.Token = token

		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if raw != nil && updated == stored {
			return nil
		}
		err = p.compareAndSwapRecord(raw, updated)
		if !errors.Is(err, errRecordChanged) {
			return err
		}
	}
}
