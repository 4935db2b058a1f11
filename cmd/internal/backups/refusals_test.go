package backups_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/s3"
)

func TestARefusedRequestRestartsNoStep(t *testing.T) {
	t.Parallel()
	server := newObjectServer(t)
	server.refuseFirstAttempts()
	for _, s := range remoteStores(t, server.url, time.Minute) {
		d := newDisk(smallSize)
		full := s.save(1, d, nil)
		d.scribble(3, mib, 100)
		incremental := s.save(2, d, &full)
		s.holds(incremental, d.data)
		must(t, s.Delete(t.Context(), incremental))
		refused(t, s.tryDescribe(incremental), "missing")
	}
}

func TestS3RetriesEachPartOfALongObject(t *testing.T) {
	t.Parallel()
	server := newObjectServer(t)
	server.refuseFirstAttempts()
	buckets, err := s3.New(server.configs(t)[1].S3, time.Minute)
	must(t, err)
	bucket, err := buckets.Container("", s3.DefaultBucket)
	must(t, err)
	for _, size := range []int64{5 * mib, 11 * mib} {
		want := newDisk(size).data
		must(t, bucket.Stream(t.Context(), "long", bytes.NewReader(want)))
		body, err := bucket.Open(t.Context(), "long", 0)
		must(t, err)
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %d of %d bytes, %v", len(got), size, err)
		}
		must(t, body.Close())
	}
}

func TestAnAppendOnlyStoreTakesBackups(t *testing.T) {
	t.Parallel()
	server := newObjectServer(t)
	server.refuseIf(http.StatusForbidden, func(r *http.Request) bool { return r.Method == http.MethodDelete })
	for _, s := range remoteStores(t, server.url, time.Minute) {
		d := newDisk(200 * kib)
		full := s.save(1, d, nil)
		d.scribble(3, 0, 100)
		incremental := s.save(2, d, &full)
		refused(t, s.Delete(t.Context(), incremental), "403")
		s.holds(incremental, d.data)
	}
}

func TestS3FindsTheRegionOfItsBucket(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusMovedPermanently, http.StatusBadRequest} {
		server := newObjectServer(t)
		misdirected := 0
		server.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
			if strings.Contains(r.Header.Get("Authorization"), "/eu-central-1/s3/") {
				return false
			}
			misdirected++
			if misdirected > 1 {
				t.Errorf("%s %s is signed for the wrong region again", r.Method, r.URL)
			}
			w.Header().Set("X-Amz-Bucket-Region", "eu-central-1")
			w.WriteHeader(status)
			return true
		})
		s := remoteStores(t, server.url, time.Minute)[1]
		d := newDisk(kib)
		s.holds(s.save(1, d, nil), d.data)
	}
}

// BenchmarkRefusedRequests fails if a backup or a restore takes over 1.5 times as long when the store
// answers 2 % of the requests with 503. Half of the volume is empty: the requests for such chunks are the
// quickest, so a delay weighs most.
func BenchmarkRefusedRequests(b *testing.B) {
	const rounds = 3
	d := &disk{data: make([]byte, 512*mib)}
	d.scribble(1, 0, 256*mib)
	target := usedDisk(512 * mib)
	server := newObjectServer(b)
	for _, cfg := range server.configs(b) {
		b.Run(cfg.Kind(), func(b *testing.B) {
			cfg.Compression = "zstd"
			opened, err := backups.Open(cfg)
			must(b, err)
			s := store{opened, b, ""}
			dice := rand.New(rand.NewPCG(1, 1))
			seconds := map[string]float64{}
			for b.Loop() {
				for round := range 2 * rounds { // in turns, so that both see the same load of the machine
					percent := 2 * (round % 2)
					offset := dice.IntN(50)
					server.refuseIf(http.StatusServiceUnavailable, func(*http.Request) bool {
						return percent > 0 && server.requests%50 == offset
					})
					began := time.Now()
					saved := s.save(round, d, nil)
					seconds[fmt.Sprint("backup", percent)] += time.Since(began).Seconds()
					began = time.Now()
					must(b, s.Restore(b.Context(), saved, target, anew()))
					seconds[fmt.Sprint("restore", percent)] += time.Since(began).Seconds()
					must(b, s.Delete(b.Context(), saved))
				}
			}
			for _, job := range []string{"backup", "restore"} {
				ratio := seconds[job+"2"] / seconds[job+"0"]
				b.ReportMetric(ratio, job+"-ratio")
				if ratio > 1.5 {
					b.Errorf("with refusals, a %s takes %.2f times as long", job, ratio)
				}
			}
		})
	}
}
