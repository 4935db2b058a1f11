package chunked

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// A backup is saved in spans. After each span, a temporary checkpoint object keeps that span's block hashes
// and chunks, so that any member can resume the backup. A checkpoint has three lines: the two lists, as JSON
// without their brackets, and a checksum.
const (
	hashesLine = iota
	chunksLine
	checksumLine
)

// maxCheckpoint exceeds the length of a checkpoint in which every other block of 4 KiB has changed.
const maxCheckpoint = 24 << 20

func (j *saveJob) checkpointName(span driverhost.Extent) string {
	return fmt.Sprintf("%s%s-%05d", objects.TempPrefix, j.Key, span.Offset/j.store.format.spanSize()+1)
}

// checkpointTrailer returns the last line of a checkpoint, which also ties it to its span.
func checkpointTrailer(span driverhost.Extent, lines []byte) []byte {
	return fmt.Appendf(nil, "%d+%d %08x", span.Offset, span.Length, crc32.ChecksumIEEE(lines))
}

func (j *saveJob) writeCheckpoint(ctx context.Context, chunks []chunk) error {
	slices.SortFunc(chunks, func(a, b chunk) int { return cmp.Compare(a.Offset, b.Offset) })
	entries := make([]map[string]chunk, len(chunks))
	for i, c := range chunks {
		entries[i] = map[string]chunk{c.Name: c}
	}

	sums := make([]string, len(j.sums))
	for i, sum := range j.sums {
		sums[i] = hex.EncodeToString(sum[:])
	}

	var text []byte
	for _, list := range []any{hashesLine: sums, chunksLine: entries} {
		line, err := json.Marshal(list)
		if err != nil {
			return err
		}
		withoutBrackets := line[1 : len(line)-1]
		text = append(text, withoutBrackets...)
		text = append(text, '\n')
	}

	return j.container.Put(ctx, j.checkpointName(j.span), append(text, checkpointTrailer(j.span, text)...))
}

func (j *saveJob) readCheckpoint(ctx context.Context, span driverhost.Extent, line int) ([]byte, error) {
	d := j.openObject(ctx, j.checkpointName(span))
	defer d.close()
	text, err := io.ReadAll(io.LimitReader(d, maxCheckpoint))
	if err != nil {
		return nil, err
	}
	lines := bytes.SplitN(text, []byte("\n"), checksumLine+1)
	trailer := lines[len(lines)-1]
	content := text[:len(text)-len(trailer)]
	if len(lines) <= checksumLine || !bytes.Equal(trailer, checkpointTrailer(span, content)) {
		return nil, d.decodeError(errors.New("wrong checksum"))
	}
	return lines[line], nil
}

// writeDocuments merges the checkpoints into Cinder's two documents: the hashes and the metadata.
func (j *saveJob) writeDocuments(ctx context.Context, volume []byte) error {
	fields := map[string]any{
		"version":            version,
		"backup_id":          j.ID,
		"volume_id":          j.VolumeID,
		"backup_name":        j.Name,
		"backup_description": j.Description,
		"created_at":         j.Time.UTC().Format(time.DateTime + "-07:00"),
		"chunk_size":         j.blockSize,
	}
	writeHashes := func(w io.Writer) error { return j.mergeCheckpoints(ctx, w, fields, "sha256s", hashesLine) }
	if err := j.upload(ctx, j.Key+hashesSuffix, writeHashes); err != nil {
		return fmt.Errorf("write the hashes: %w", err)
	}

	// The metadata comes last, because its presence marks the backup as finished.
	delete(fields, "chunk_size")
	fields["volume_meta"] = string(volume)
	fields["parent_id"] = nil
	if j.Parent != nil {
		fields["parent_id"] = j.parentOwner
	}
	writeMetadata := func(w io.Writer) error { return j.mergeCheckpoints(ctx, w, fields, "objects", chunksLine) }
	if err := j.upload(ctx, j.Key+metadataSuffix, writeMetadata); err != nil {
		return fmt.Errorf("write the metadata: %w", err)
	}
	return nil
}

// mergeCheckpoints writes a JSON object with fields, and a list made of one line of each checkpoint.
func (j *saveJob) mergeCheckpoints(ctx context.Context, w io.Writer, fields map[string]any, list string, line int) error {
	head, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "%s,%q:[", head[:len(head)-1], list); err != nil { // reopens the object
		return err
	}

	hasElements := false
	for span := range j.spans() {
		elements, err := j.readCheckpoint(ctx, span, line)
		if err != nil {
			return fmt.Errorf("checkpoint at offset %d: %w", span.Offset, err)
		}

		separator := "\n" // also for an empty span, so the upload never looks stalled
		if hasElements && len(elements) > 0 {
			separator = ",\n"
		}
		if _, err := w.Write(append([]byte(separator), elements...)); err != nil {
			return err
		}
		hasElements = hasElements || len(elements) > 0
	}

	_, err = io.WriteString(w, "]}\n")
	return err
}
