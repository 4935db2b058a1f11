//go:build backups

package backups_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// refusingProxy stands between the nodes and their store. While enabled, it answers 2 % of the requests with 503.
type refusingProxy struct {
	enabled  atomic.Bool
	requests atomic.Int64
	refused  atomic.Int64
}

// insertInto starts the proxy, and returns the configuration of a store with the proxy's address.
func (p *refusingProxy) insertInto(l *lab, store string) string {
	address := regexp.MustCompile(`http://[\d.:]+`).FindString(store)
	target, err := url.Parse(address)
	l.Must(err)
	forward := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		count := p.requests.Add(1)
		if p.enabled.Load() && count%50 == 0 {
			p.refused.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	l.Cleanup(server.Close)
	return strings.Replace(store, address, server.URL, 1)
}

// BenchmarkRefusedRequests fails if refusals of a real store make a job take over 1.5 times as long, or make
// a node exceed the memory bound of undisturbed jobs.
func BenchmarkRefusedRequests(b *testing.B) {
	for kind, starter := range map[string]string{"swift": "./start-swift", "s3": "./start-ceph"} {
		b.Run(kind, func(b *testing.B) {
			proxy := &refusingProxy{}
			l := newLab(b, setup{kind: kind, starter: starter, proxy: proxy})
			l.Pace.For = time.Hour // for one whole job
			id := l.typed(fmt.Sprint("volume create --wait --type __DEFAULT__ --size ", *gib))
			idle := l.peakMiB()
			l.fill(id)
			for b.Loop() {
				proxy.enabled.Store(false)
				undisturbed := l.timeBackupAndRestore(id)
				proxy.enabled.Store(true)
				for job, took := range l.timeBackupAndRestore(id) {
					ratio := took.Seconds() / undisturbed[job].Seconds()
					b.ReportMetric(undisturbed[job].Seconds(), job+"-s")
					b.ReportMetric(ratio, job+"-ratio")
					if ratio > 1.5 {
						b.Errorf("a %s takes %s with refusals, and %s without", job, took, undisturbed[job])
					}
				}
			}
			b.ReportMetric(float64(proxy.refused.Load()), "refusals")
			if proxy.refused.Load() == 0 {
				b.Error("no request was refused")
			}
			checkJobMemory(b, l.peakMiB()-idle)
		})
	}
}

func (l *lab) timeBackupAndRestore(volume string) map[string]time.Duration {
	began := time.Now()
	backup := l.typed("volume backup create --wait " + volume)
	saved := time.Now()
	restored := l.typed("volume backup restore --wait " + backup)
	took := map[string]time.Duration{"backup": saved.Sub(began), "restore": time.Since(saved)}
	l.same(l.address(volume), l.address(restored))
	return took
}
