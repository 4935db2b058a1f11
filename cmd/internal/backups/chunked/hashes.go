package chunked

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
)

// digest is the SHA-256 of a block.
type digest = [sha256.Size]byte

// blockSize returns Cinder's size of a block. Above 2 TiB it returns a larger one, which keeps the
// list of hashes below the 5 GiB that Swift allows for an object.
func blockSize(volume int64) int64 {
	size := int64(32 << 10)
	for volume/size > 1<<26 {
		size *= 2
	}
	return size
}

// hashList reads the hashes of a parent's blocks, from the first to the last.
type hashList struct {
	*document

	backupID  string
	blockSize int64
	next      int64 // the index of a block
}

func (p location) openHashes(ctx context.Context) *hashList {
	h := &hashList{}
	h.document = p.openDocument(ctx, hashesSuffix, map[string]any{"backup_id": &h.backupID, "chunk_size": &h.blockSize})
	return h
}

// readHeader reads the fields before the list. Cinder sorts its keys, so it puts them there too.
func (h *hashList) readHeader(owner string, chunkSize int64) error {
	if err := h.beginList("sha256s"); err != nil {
		return err
	}
	switch {
	case h.backupID != owner:
		return errors.New("the hashes belong to another backup")
	case h.blockSize < 4096 || chunkSize%h.blockSize != 0:
		return fmt.Errorf("blocks of %d bytes are not supported: make a full backup", h.blockSize)
	}
	return nil
}

// read fills a list with the hashes from an offset of the volume on.
func (h *hashList) read(into []digest, offset int64) error {
	first := offset / h.blockSize
	for ; h.next < first+int64(len(into)); h.next++ {
		var text string
		if err := h.nextElement(&text); err != nil {
			return err
		}
		sum, err := hex.DecodeString(text)
		if err != nil || len(sum) != sha256.Size {
			return h.decodeError(fmt.Errorf("block %d has no SHA-256", h.next))
		}
		if h.next >= first {
			into[h.next-first] = digest(sum)
		}
	}
	return nil
}
