package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// runManageJob adopts data as an encrypted volume, and fails unless they are encrypted. It writes nothing to them.
func runManageJob(ctx context.Context, j *job) (output callOutput, err error) {
	volume, _ := j.env.state.Applied().Volume(j.op.VolumeID)
	err = j.changeVolume(ctx, func(ctx context.Context, req driverhost.VolumeRequest) (_ driverhost.VolumeUpdate, err error) {
		output.ManagedVolume, err = adopt(ctx, j.driver, j.op.Kind, &volume, req)
		return output.VolumeUpdate, err
	})
	if err != nil {
		return output, err
	}

	j.adoptedGiB = output.SizeGiB
	defer j.closeDisk(ctx)
	disk, err := j.openDisk(ctx, 0)
	if err != nil {
		return output, err
	}
	header := make([]byte, min(luks.HeaderSize, disk.size))
	if err := disk.Read(ctx, header, 0); err != nil {
		return output, fmt.Errorf("read the LUKS header: %w", err)
	}
	return output, j.checkHeader(ctx, header, volume.KeyID)
}

// checkHeader tries the key too, if the header has a format that Lockstep can open.
func (j *job) checkHeader(ctx context.Context, header []byte, keyID string) error {
	if !luks.HasHeader(header) {
		return WithCause(fsm.DataNotEncrypted, errors.New("the data do not begin with a LUKS header"))
	}
	passphrase, err := j.fetchPassphrase(ctx, keyID)
	if err != nil {
		return err
	}
	if _, err := luks.Open(header, passphrase); errors.Is(err, luks.ErrWrongKey) {
		return WithCause(fsm.KeyUnavailable, err)
	}
	return nil
}
