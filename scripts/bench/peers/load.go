package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// An op does one operation. The number tells the operations of a measurement apart.
type op func(ctx context.Context, i int) error

// measure repeats do from a number of clients at once, and returns the operations per
// second.
func measure(ctx context.Context, clients int, length time.Duration, do op) (float64, error) {
	for i := range clients { // opens the connections
		if err := do(ctx, i); err != nil {
			return 0, err
		}
	}
	var done atomic.Int64
	var wg sync.WaitGroup
	failed := make([]error, clients)
	began := time.Now()
	for c := range clients {
		wg.Go(func() {
			for time.Since(began) < length && failed[c] == nil {
				failed[c] = do(ctx, int(done.Add(1)))
			}
		})
	}
	wg.Wait()
	return float64(done.Load()) / time.Since(began).Seconds(), errors.Join(failed...)
}

// web keeps a connection open for each client.
//
//nolint:gochecknoglobals // one load generator
var web = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}, Timeout: 30 * time.Second}

// call sends a request and discards the answer, which must have a status below 300.
func call(ctx context.Context, method, url string, body []byte) error {
	_, err := ask(ctx, method, url, body)
	return err
}

// ask sends a request and returns the body of the answer.
func ask(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Auth-Token", "admin:admin")
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := web.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s %.300s", method, url, resp.Status, answer)
	}
	return answer, err
}

// processes are the programs that this one has started.
type processes []interface{ End() error }

// run starts a program. Its output goes to dir/log.
func (all *processes) run(ctx context.Context, dir, program string, args ...string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	p, err := devcluster.StartProcess(ctx, append([]string{program}, args...), filepath.Join(dir, "log"))
	if err == nil {
		*all = append(*all, p)
	}
	return err
}

// end ends all of them.
func (all *processes) end() error {
	var errs []error
	for _, p := range *all {
		errs = append(errs, p.End())
	}
	return errors.Join(errs...)
}

// pidsOf returns the ids of the nodes among some processes.
func pidsOf(all processes) (pids []int) {
	for _, p := range all {
		switch p := p.(type) {
		case *devcluster.Process:
			pids = append(pids, p.PID())
		case *devcluster.Cluster:
			for _, n := range p.Nodes {
				pids = append(pids, n.PID)
			}
		}
	}
	return pids
}
