package bench_test

import (
	"os"
	"sync"
	"testing"
	"time"
)

// disk measures the latency of the deployment's disk.
type disk struct {
	mu    sync.Mutex
	worst time.Duration
	began time.Time // start of the current fsync; zero between two
}

// watchDisk writes to a file and syncs it twenty times a second, until the test ends.
func (d *deployment) watchDisk(t testing.TB) *disk {
	t.Helper()
	f, err := os.Create(d.Path("watched"))
	if err != nil {
		t.Fatal(err)
	}
	k := &disk{}
	var wg sync.WaitGroup
	wg.Go(func() {
		defer func() { _ = f.Close() }()
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-t.Context().Done():
				return
			}
			if err := k.sync(f); err != nil {
				t.Error(err)
				return
			}
		}
	})
	t.Cleanup(wg.Wait)
	return k
}

func (k *disk) sync(f *os.File) error {
	k.mu.Lock()
	k.began = time.Now()
	k.mu.Unlock()
	_, err := f.WriteAt(make([]byte, 4096), 0)
	if err == nil {
		err = f.Sync()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.worst = max(k.worst, time.Since(k.began))
	k.began = time.Time{}
	return err
}

// slowest returns the slowest fsync since the last call, including one that is still
// running.
func (k *disk) slowest() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	worst := k.worst
	if !k.began.IsZero() {
		worst = max(worst, time.Since(k.began))
	}
	k.worst = 0
	return worst
}
