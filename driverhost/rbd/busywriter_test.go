//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
)

// sequenceWriterEnv makes the test binary a client that writes sequence numbers. It holds the
// folder of the site. The arguments are the image, the first number and the seed of the changes.
const sequenceWriterEnv = "LOCKSTEP_TEST_SEQUENCE_WRITER"

const (
	writeInterval = time.Second

	// bulkDataSignal makes a client write bulk data before its next record.
	bulkDataSignal = syscall.SIGUSR1
)

// applyChange makes a change durable.
func applyChange(image *ceph.Image, c change) error {
	var err error
	switch length := uint64(c.end - c.start); c.kind {
	case changeWrite:
		_, err = image.WriteAt(bytes.Repeat([]byte{c.fill}, int(length)), c.start)
	case changeDiscard:
		_, err = image.Discard(uint64(c.start), length)
	case changeWriteZeroes: // go-ceph lacks rbd_write_zeroes, but librbd turns this call into it
		_, err = image.WriteSame(uint64(c.start), length, []byte{0}, 0)
	}
	return errors.Join(err, image.Flush())
}

// writeRecord makes write n durable, after its change. With the seed 0, there are no changes.
func writeRecord(image *ceph.Image, seed uint64, n int) (writeTimes, error) {
	if seed != 0 {
		if err := applyChange(image, changeBefore(seed, n)); err != nil {
			return writeTimes{}, err
		}
	}
	began := time.Now()
	ring, offset := recordPosition(n)
	if _, err := image.WriteAt(sequenceRecord(image.GetName(), n), int64(ring*ringDistance+offset)); err != nil {
		return writeTimes{}, err
	}
	err := image.Flush()
	return writeTimes{began: began, acknowledged: time.Now()}, err
}

// readSequence returns which writes an image holds. It is not atomic, so an image that changes
// meanwhile may appear torn.
func readSequence(image *ceph.Image) (sequenceState, error) {
	content := new(sequenceContent)
	for ring := range content {
		if _, err := image.ReadAt(content[ring][:], int64(ring*ringDistance)); err != nil {
			return sequenceState{}, err
		}
	}
	return content.state(image.GetName()), nil
}

// writeSequence writes until a write fails. It prints the times of each acknowledged write, and
// whether bulk data came before it.
func writeSequence(site, name, first, seedText string) error {
	n, err := strconv.Atoi(first)
	if err != nil {
		return err
	}
	seed, err := strconv.ParseUint(seedText, 10, 64)
	if err != nil {
		return err
	}
	_, pool, err := connect(site)
	if err != nil {
		return err
	}
	image, err := ceph.OpenImage(pool, name, ceph.NoSnapshot)
	if err != nil {
		return err
	}
	defer image.Close()

	bulkRequests := make(chan os.Signal, 1)
	signal.Notify(bulkRequests, bulkDataSignal)
	for followsBulk := false; ; n++ {
		times, err := writeRecord(image, seed, n)
		if err != nil {
			return fmt.Errorf("%s: write %d: %w", name, n, err)
		}
		fmt.Println(times.began.UnixNano(), times.acknowledged.UnixNano(), followsBulk)
		select {
		case <-time.After(writeInterval):
		case <-bulkRequests:
			if err := writeBulkData(image); err != nil {
				return fmt.Errorf("%s: write bulk data: %w", name, err)
			}
			followsBulk = true
		}
	}
}

// writeBulkData writes 1 MiB to each object between the rings.
func writeBulkData(image *ceph.Image) error {
	data := bytes.Repeat([]byte{bulkByte}, bulkSize)
	for offset := int64(0); offset < changedStart; offset += objectSize {
		if !isBulkObject(offset) {
			continue
		}
		if _, err := image.WriteAt(data, offset); err != nil {
			return err
		}
	}
	return image.Flush()
}

// trackedVolume is a volume whose every write the test knows.
type trackedVolume struct {
	id      string
	seed    uint64          // of the changes before its writes; 0 for none
	writer  *sequenceWriter // nil for an idle volume
	samples []replicaSample // since the replica was last rebuilt, oldest first

	// The last write before the latest failover, and the last one that a verification has covered.
	failedOver, verified int

	mu                    sync.Mutex
	writes                writeHistory
	bulkAfter, bulkBefore int // as in volumeModel
}

// model returns what the volume holds after a write.
func (v *trackedVolume) model(newest int) volumeModel {
	v.mu.Lock()
	defer v.mu.Unlock()
	return volumeModel{name: v.imageName(), seed: v.seed, newest: newest, bulkAfter: v.bulkAfter, bulkBefore: v.bulkBefore}
}

// requestBulkData makes the volume's client write bulk data.
func (v *trackedVolume) requestBulkData() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.bulkAfter == 0 {
		v.bulkAfter = len(v.writes)
	}
	return v.writer.process.Signal(bulkDataSignal)
}

// noteBulkData notes that the next write to be recorded has followed bulk data.
func (v *trackedVolume) noteBulkData() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.bulkBefore == 0 {
		v.bulkBefore = len(v.writes) + 1
	}
}

func (v *trackedVolume) imageName() string { return "volume-" + v.id }

func (v *trackedVolume) history() writeHistory {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.writes)
}

func (v *trackedVolume) record(times writeTimes) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.writes = append(v.writes, times)
}

// continueFrom makes the history end with the last write that has survived a failover.
func (v *trackedVolume) continueFrom(newest int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if newest > len(v.writes) { // the write in flight has survived
		v.writes = append(v.writes, v.writes[len(v.writes)-1])
	}
	v.writes = v.writes[:newest]
	v.failedOver = newest
	v.verified = newest
	if newest < v.bulkBefore {
		v.bulkBefore = 0
	}
	if newest < v.bulkAfter {
		v.bulkAfter = 0
	}
}

// writeEachRing continues the sequence with one write to each object.
func (v *trackedVolume) writeEachRing(pool *rados.IOContext) error {
	image, err := ceph.OpenImage(pool, v.imageName(), ceph.NoSnapshot)
	if err != nil {
		return err
	}
	for range sequenceObjects {
		times, err := writeRecord(image, v.seed, len(v.history())+1)
		if err != nil {
			return errors.Join(err, image.Close())
		}
		v.record(times)
	}
	return image.Close()
}

// read returns which writes the volume's image in a pool holds.
func (v *trackedVolume) read(pool *rados.IOContext) (sequenceState, error) {
	image, err := ceph.OpenImageReadOnly(pool, v.imageName(), ceph.NoSnapshot)
	if err != nil {
		return sequenceState{}, err
	}
	defer image.Close()
	return readSequence(image)
}

// sequenceWriter is a process with its own Ceph connection, as QEMU has one for each disk.
type sequenceWriter struct {
	process *os.Process
	ended   chan struct{} // closed once all its writes are in the history
}

// startWriter starts a client that continues the sequence of a volume at a site of the lab.
func (l *lab) startWriter(site string, v *trackedVolume) *sequenceWriter {
	l.Helper()
	log, err := os.OpenFile(filepath.Join(l.dir, "writers.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	l.check(err)
	defer log.Close()

	cmd := exec.CommandContext(l.Context(), os.Args[0], v.imageName(), strconv.Itoa(len(v.history())+1), strconv.FormatUint(v.seed, 10))
	cmd.Env = append(os.Environ(), sequenceWriterEnv+"="+filepath.Join(l.dir, site))
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	l.check(err)
	l.check(cmd.Start())

	w := &sequenceWriter{process: cmd.Process, ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		for {
			var began, acknowledged int64
			var followsBulk bool
			if _, err := fmt.Fscanln(out, &began, &acknowledged, &followsBulk); err != nil {
				break
			}
			if followsBulk {
				v.noteBulkData()
			}
			v.record(writeTimes{began: time.Unix(0, began), acknowledged: time.Unix(0, acknowledged)})
		}
		_ = cmd.Wait() // a writer ends only by an error, which it logs, or by a kill
	}()
	l.Cleanup(w.kill)
	return w
}

func (w *sequenceWriter) kill() {
	_ = w.process.Kill() // it may have ended
	<-w.ended
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
