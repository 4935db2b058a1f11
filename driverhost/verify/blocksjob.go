package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	blocksSpan = 3 * driverhost.MaxBlocks // bytes at the start of a volume that the checks of blocks compare
	mostOpens  = 16
)

// blocksJob is a job of blocks, as an agent runs it.
type blocksJob struct {
	driverhost.BlocksJob

	r      *run
	driver driverhost.BlockDriver // that has opened it last
	size   int64
}

// withJob opens a new job, and closes it twice after use.
func (r *run) withJob(ctx context.Context, req driverhost.BlocksJob, use func(*blocksJob) error) error {
	req.Token, req.Job = r.token, uuid.NewString()
	j := &blocksJob{BlocksJob: req, r: r}
	err := j.open(ctx)
	if err == nil {
		err = use(j)
	} else if req.Freeze && errors.Is(err, errors.ErrUnsupported) {
		err = skip("%v", err)
	}
	if j.driver == nil {
		return err
	}
	return joinCleanup(err, twice(func() error { return j.driver.CloseBlocks(ctx, j.BlocksJob) }))
}

// open repeats each step, as after a lost answer.
func (j *blocksJob) open(ctx context.Context) error {
	var able bool
	j.driver, able = j.r.driver.(driverhost.BlockDriver)
	if !able {
		return errors.ErrUnsupported
	}

	for range mostOpens {
		var opened driverhost.OpenedBlocks
		if err := twice(func() (err error) { opened, err = j.driver.OpenBlocks(ctx, j.BlocksJob); return err }); err != nil {
			return err
		}
		j.Note = opened.Note
		j.size = opened.Size
		if opened.Again {
			continue
		}

		if j.size < j.Volume.SizeGiB<<30 {
			return fmt.Errorf("a volume of %d GiB has only %d bytes", j.Volume.SizeGiB, j.size)
		}
		return nil
	}
	return fmt.Errorf("the job is not open after %d calls", mostOpens)
}

// resume continues the job in a new process.
func (j *blocksJob) resume(ctx context.Context) error {
	err := j.r.reopen(ctx)
	if err == nil && j.r.driver.Capabilities().ActiveActive {
		err = j.r.announceActiveSite(ctx)
	}
	if err != nil {
		return err
	}
	j.Resume = true
	return j.open(ctx)
}

func (j *blocksJob) part(offset, length int64) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Token: j.Token, Job: j.Job, Offset: offset, Length: length}
}

// pieces makes concurrent calls for the pieces of data, which begin at an offset of the disk.
func (j *blocksJob) pieces(ctx context.Context, call func(context.Context, driverhost.BlocksRequest, []byte) error, offset int64, data []byte) error {
	var wg sync.WaitGroup
	errs := make([]error, len(data)/driverhost.MaxBlocks+1)
	for at := 0; at < len(data); at += driverhost.MaxBlocks {
		piece := data[at:min(at+driverhost.MaxBlocks, len(data))]
		wg.Go(func() { errs[at/driverhost.MaxBlocks] = call(ctx, j.part(offset+int64(at), int64(len(piece))), piece) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// write gives a range new bytes, both on the disk and in its model.
func (j *blocksJob) write(ctx context.Context, model []byte, offset, length int64) error {
	data := model[offset:][:length]
	random := rand.New(rand.NewPCG(uint64(offset), uint64(length)))
	for i := range data {
		data[i] += byte(1 + random.IntN(255))
	}
	return j.pieces(ctx, j.driver.WriteBlocks, offset, data)
}

func (j *blocksJob) zero(ctx context.Context, model []byte, offset, length int64) error {
	clear(model[offset:][:length])
	return j.driver.ZeroBlocks(ctx, j.part(offset, length))
}

func (j *blocksJob) flush(ctx context.Context) error { return j.driver.FlushBlocks(ctx, j.part(0, 0)) }

// holds returns an error unless the disk has some bytes at an offset.
func (j *blocksJob) holds(ctx context.Context, offset int64, want []byte) error {
	got := make([]byte, len(want))
	if err := j.pieces(ctx, j.driver.ReadBlocks, offset, got); err != nil {
		return err
	}
	return sameBytes("the job reads", got, want)
}

// covers returns an error unless some extents have all that differs between two disks. It asks for
// two ranges that are not aligned.
func (j *blocksJob) covers(ctx context.Context, list func(context.Context, driverhost.BlocksRequest) ([]driverhost.Extent, error), before, now []byte) error {
	const split = driverhost.MaxBlocks + 777
	got := bytes.Clone(before)
	for _, req := range []driverhost.BlocksRequest{j.part(0, split), j.part(split, blocksSpan-split)} {
		extents, err := list(ctx, req)
		if err != nil {
			return err
		}
		for _, e := range extents {
			copy(got[e.Offset:e.End()], now[e.Offset:])
		}
	}
	return sameBytes("a copy of the extents has", got, now)
}

func sameBytes(who string, got, want []byte) error {
	for i := range want {
		if i >= len(got) || got[i] != want[i] {
			return fmt.Errorf("%s other bytes than were written, from byte %d on", who, i)
		}
	}
	return nil
}
