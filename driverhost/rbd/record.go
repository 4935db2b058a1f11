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

// recordObject is the object in a pool that holds its record.
const recordObject = "lockstep"

// maxRecord is more than a record can have, in bytes.
const maxRecord = 1024

// errRecordChanged means that somebody else has changed the record meanwhile.
var errRecordChanged = errors.New("the record of the site has changed")

// readRecord reads the record of the pool, and its bytes. Without one, both are empty.
func (p *pool) readRecord() (r siteRecord, raw []byte, err error) {
	raw = make([]byte, maxRecord)
	n, err := p.io.Read(recordObject, raw, 0)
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
	err = op.Operate(p.io, recordObject, evenIfFull)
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

// admitToken refuses a token that is lower than one that the site has seen. It writes the record
// if the token is greater or if change, which may be nil, changes it. change still sees the
// old token. Every call that changes the storage begins with admit.
func (p *pool) admitToken(ctx context.Context, token driverhost.Token, change func(*siteRecord)) error {
	for {
		was, raw, err := p.readRecord()
		if err != nil {
			return err
		}
		if err := was.refuseLower(token); err != nil {
			return err
		}
		now := was
		if change != nil {
			change(&now)
		}
		now.Token = token
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if raw != nil && now == was {
			return nil
		}
		if err := p.compareAndSwapRecord(raw, now); !errors.Is(err, errRecordChanged) {
			return err
		}
	}
}
