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
// folder of the site. The arguments are the image and the first number.
const sequenceWriterEnv = "LOCKSTEP_TEST_SEQUENCE_WRITER"

const (
	writeInterval = time.Second
	ringDistance  = 32 * objectSize // leaves room for bulk data

	// bulkDataSignal makes a client write bulk data before its next record.
	bulkDataSignal = syscall.SIGUSR1
)

// writeRecord makes write n durable.
func writeRecord(image *ceph.Image, n int) (writeTimes, error) {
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

// writeSequence writes until a write fails, and prints the times of each acknowledged write.
func writeSequence(site, name, first string) error {
	n, err := strconv.Atoi(first)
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
	for ; ; n++ {
		times, err := writeRecord(image, n)
		if err != nil {
			return fmt.Errorf("%s: write %d: %w", name, n, err)
		}
		fmt.Println(times.began.UnixNano(), times.acknowledged.UnixNano())
		select {
		case <-time.After(writeInterval):
		case <-bulkRequests:
			if err := writeBulkData(image); err != nil {
				return fmt.Errorf("%s: write bulk data: %w", name, err)
			}
		}
	}
}

// writeBulkData writes 1 MiB to each object between the rings.
func writeBulkData(image *ceph.Image) error {
	data := bytes.Repeat([]byte{0xff}, 1<<20)
	for offset := int64(0); offset < (sequenceObjects-1)*ringDistance; offset += objectSize {
		if offset%ringDistance == 0 {
			continue
		}
		if _, err := image.WriteAt(data, offset); err != nil {
			return err
		}
	}
	return nil
}

// trackedVolume is a volume whose every write the test knows.
type trackedVolume struct {
	id      string
	writer  *sequenceWriter // nil for an idle volume
	samples []replicaSample // since the replica was last rebuilt, oldest first

	mu     sync.Mutex
	writes writeHistory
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
}

// writeEachRing continues the sequence with one write to each object.
func (v *trackedVolume) writeEachRing(pool *rados.IOContext) error {
	image, err := ceph.OpenImage(pool, v.imageName(), ceph.NoSnapshot)
	if err != nil {
		return err
	}
	for range sequenceObjects {
		times, err := writeRecord(image, len(v.history())+1)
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

	cmd := exec.CommandContext(l.Context(), os.Args[0], v.imageName(), strconv.Itoa(len(v.history())+1))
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
			if _, err := fmt.Fscanln(out, &began, &acknowledged); err != nil {
				break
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
