package dedup

import (
	"fmt"
	"runtime"
	"testing"
)

// remembers adds requests with numbered ids.
func (s *Set) remembers(from, count int) {
	for i := from; i < from+count; i++ {
		s.Add(Hash(fmt.Sprint("r", i)), 0, 1)
	}
}

func (s *Set) has(request string) bool {
	_, match := s.Lookup(Hash(request))
	return match != Unseen
}

// The number of remembered ids is bounded, and the newest ones stay.
func TestRequestsAreBounded(t *testing.T) {
	t.Parallel()
	s := NewSet()
	s.most = 1000
	s.ofGeneration = 100
	s.remembers(1, 5000)
	count := 0
	for _, g := range s.generations {
		count += g.ids.Len()
	}
	if count > s.most {
		t.Errorf("the set keeps %d ids, more than %d", count, s.most)
	}
	for i := range 5000 {
		seen := s.has(fmt.Sprint("r", i+1))
		if kept := i >= 5000-(s.most-s.ofGeneration); kept && !seen {
			t.Errorf("the set forgot request %d of 5000", i+1)
		}
	}
}

func TestNewRequestsSkipOlderGenerations(t *testing.T) {
	t.Parallel()
	const each = 10_000
	s := NewSet()
	s.ofGeneration = each
	s.remembers(1, each+1)
	searched := 0
	for i := range each {
		if s.generations[0].filter.mayHave(Hash(fmt.Sprint("new", i)).Key) {
			searched++
		}
	}
	if searched > each/50 {
		t.Errorf("%d of %d new requests need a search", searched, each)
	}
}

// Copies share all generations but the newest.
func TestCopiesRememberTheirOwnRequests(t *testing.T) {
	t.Parallel()
	s := NewSet()
	s.ofGeneration = 10
	s.remembers(0, 15)
	c := s.Clone()
	s.remembers(100, 15)
	c.remembers(200, 15)
	for i := range 300 {
		request, applied := fmt.Sprint("r", i), i%100 < 15
		ofSet := s.has(request)
		ofCopy := c.has(request)
		if ofSet != (applied && i/100 != 2) || ofCopy != (applied && i/100 != 1) {
			t.Errorf("request %d: the set knows it: %v, the copy: %v", i, ofSet, ofCopy)
		}
	}
}

func TestRequestsWithTheSameNumberAreToldApart(t *testing.T) {
	t.Parallel()
	s := NewSet()
	s.remembers(1, 1)
	id := Hash("r1")
	s.generations[0].ids.Set(id.Key, id.content^1<<8)
	if _, match := s.Lookup(id); match != Reused {
		t.Errorf("two requests with the same number count as one request: %v", match)
	}
}

// BenchmarkRequests remembers a million ids, and reports how many bytes each one takes.
func BenchmarkRequests(b *testing.B) {
	const count = 1_000_000
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		s := NewSet()
		s.remembers(1, count)
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/count, "B/id")
		runtime.KeepAlive(&s)
	}
}
