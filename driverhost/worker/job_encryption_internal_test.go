package worker

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/internal/luks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// memoryDisk has no holes, like a thick volume with the data of its last user.
type memoryDisk struct {
	plaintextDisk

	data []byte
}

func filledWith(word string, size int) (sizedDisk, []byte) {
	data := bytes.Repeat([]byte(word), size/len(word))
	return sizedDisk{memoryDisk{data: data}, int64(size)}, data
}

func (d memoryDisk) Read(_ context.Context, into []byte, offset int64) error {
	copy(into, d.data[offset:][:len(into)])
	return nil
}

func (d memoryDisk) Write(_ context.Context, data []byte, offset int64) error {
	copy(d.data[offset:][:len(data)], data)
	return nil
}

func (d memoryDisk) Zero(_ context.Context, part driverhost.Extent) error {
	clear(d.data[part.Offset:part.End()])
	return nil
}

func TestAVolumeIsEncryptedAndDecryptedAsItIsCopied(t *testing.T) {
	t.Parallel()
	const size = 64 << 10
	source, plain := filledWith("a secret", size)
	stored, locked := filledWith("old ", size+luks.HeaderSize)
	larger, again := filledWith("old ", size+driverhost.MaxBlocks)
	formatted := formatLUKS(t.Context(), stored, "key")
	opened, err := openLUKS(t.Context(), stored, "key")
	flush := func(context.Context) error { return nil }
	progress := backupstore.Progress{Reached: func(int64, int64) {}}
	if err := errors.Join(formatted, err, copyAndVerify(t.Context(), source, opened, flush, progress), copyAndVerify(t.Context(), opened, larger, flush, progress)); err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(locked, []byte("a secret")) || !bytes.Equal(again, append(plain, make([]byte, driverhost.MaxBlocks)...)) {
		t.Error("the encrypted disk shows the data, or the last one has more or less than them")
	}
	if _, err := openLUKS(t.Context(), stored, "another"); causeOf(err) != fsm.KeyUnavailable {
		t.Errorf("another key gives %v", err)
	}
}
