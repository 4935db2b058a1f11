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

// A checkpoint is a temporary object with one span's part of both lists. It has a line for each, with
// the elements as JSON has them between the brackets. A third line has the checksum of the two.
const (
	hashesLine = iota
	chunksLine
	checksumLine
)

// maxCheckpoint exceeds the length of a checkpoint in which every other block of 4 KiB has changed.
const maxCheckpoint = 24 << 20

func (j *saving) checkpointName(span driverhost.Extent) string {
	return fmt.Sprintf("%s%s-%05d", objects.Scratch, j.Key, span.Offset/j.store.format.span()+1)
}

// seal returns the last line of a checkpoint.
func seal(span driverhost.Extent, lines []byte) []byte {
	return fmt.Appendf(nil, "%d+%d %08x", span.Offset, span.Length, crc32.ChecksumIEEE(lines))
}

func (j *saving) writeCheckpoint(ctx context.Context, chunks []chunk) error {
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
		text = append(append(text, line[1:len(line)-1]...), '\n')
	}
	return j.container.Put(ctx, j.checkpointName(j.span), append(text, seal(j.span, text)...))
}

func (j *saving) readCheckpoint(ctx context.Context, span driverhost.Extent, line int) ([]byte, error) {
	d := j.download(ctx, j.checkpointName(span))
	defer d.close()
	text, err := io.ReadAll(io.LimitReader(d, maxCheckpoint))
	if err != nil {
		return nil, err
	}
	lines := bytes.SplitN(text, []byte("\n"), checksumLine+1)
	if last := lines[len(lines)-1]; len(lines) <= checksumLine || !bytes.Equal(last, seal(span, text[:len(text)-len(last)])) {
		return nil, d.blame(errors.New("wrong checksum"))
	}
	return lines[line], nil
}

// finish joins the checkpoints to Cinder's two lists.
func (j *saving) finish(ctx context.Context, volume []byte) error {
	fields := map[string]any{
		"version": version, "backup_id": j.ID, "volume_id": j.VolumeID, "backup_name": j.Name, "backup_description": j.Description,
		"created_at": j.Time.UTC().Format(time.DateTime + "-07:00"), "chunk_size": j.blockSize,
	}
	if err := j.upload(ctx, j.Key+hashesSuffix, func(w io.Writer) error { return j.join(ctx, w, fields, "sha256s", hashesLine) }); err != nil {
		return fmt.Errorf("write the hashes: %w", err)
	}
	delete(fields, "chunk_size")
	fields["volume_meta"], fields["parent_id"] = string(volume), nil
	if j.Parent != nil {
		fields["parent_id"] = j.parentOwner
	}
	if err := j.upload(ctx, j.Key+metadataSuffix, func(w io.Writer) error { return j.join(ctx, w, fields, "objects", chunksLine) }); err != nil {
		return fmt.Errorf("write the metadata: %w", err)
	}
	return nil
}

// join writes a JSON object with fields, and a list made of one line of each checkpoint.
func (j *saving) join(ctx context.Context, w io.Writer, fields map[string]any, list string, line int) error {
	head, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "%s,%q:[", head[:len(head)-1], list); err != nil {
		return err
	}
	begun := false
	for span := range j.spans() {
		elements, err := j.readCheckpoint(ctx, span, line)
		if err != nil {
			return fmt.Errorf("checkpoint at offset %d: %w", span.Offset, err)
		}
		separator := "\n" // also for an empty span, so the upload never looks stalled
		if begun && len(elements) > 0 {
			separator = ",\n"
		}
		if _, err := w.Write(append([]byte(separator), elements...)); err != nil {
			return err
		}
		begun = begun || len(elements) > 0
	}
	_, err = io.WriteString(w, "]}\n")
	return err
}
