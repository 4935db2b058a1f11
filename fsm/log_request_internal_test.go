package fsm

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"testing"
)

// remembers applies requests with numbered ids.
func (r *requests) remembers(from, count int) {
	for i := from; i < from+count; i++ {
		r.remember(Meta{Index: uint64(i), Request: fmt.Sprint("r", i), At: 1}, nil)
	}
}

// The number of remembered ids is bounded, and the newest ones stay.
func TestRequestsAreBounded(t *testing.T) {
	t.Parallel()
	r := newRequests()
	r.most, r.ofGeneration = 1000, 100
	r.remembers(1, 5000)
	count := 0
	for _, g := range r.generations {
		count += g.ids.Len()
	}
	if count > r.most {
		t.Errorf("the state keeps %d ids, more than %d", count, r.most)
	}
	for i := range 5000 {
		seen, _ := r.repeated(fmt.Sprint("r", i+1))
		if kept := i >= 5000-(r.most-r.ofGeneration); kept && !seen {
			t.Errorf("the state forgot request %d of 5000", i+1)
		}
	}
}

func TestNewRequestsSkipOlderGenerations(t *testing.T) {
	t.Parallel()
	const each = 10_000
	r := newRequests()
	r.ofGeneration = each
	r.remembers(1, each+1)
	searched := 0
	for i := range each {
		if id, _ := hashed(fmt.Sprint("new", i)); r.generations[0].filter.mayHave(id) {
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
	s := NewState()
	s.requests.ofGeneration = 10
	s.requests.remembers(0, 15)
	c := s.Clone()
	s.requests.remembers(100, 15)
	c.requests.remembers(200, 15)
	for i := range 300 {
		request, applied := fmt.Sprint("r", i), i%100 < 15
		ofState, _ := s.Repeated(request)
		ofCopy, _ := c.Repeated(request)
		if ofState != (applied && i/100 != 2) || ofCopy != (applied && i/100 != 1) {
			t.Errorf("request %d: the state knows it: %v, the copy: %v", i, ofState, ofCopy)
		}
	}
}

func TestRequestsWithTheSameNumberAreToldApart(t *testing.T) {
	t.Parallel()
	r := newRequests()
	r.remembers(1, 1)
	id, asked := hashed("r1")
	other := answer(uint64(asked) ^ 1<<8)
	r.generations[0].ids.Set(id, other)
	if _, err := r.repeated("r1"); CodeOf(err) != ErrReused {
		t.Errorf("two requests with the same number count as one request: %v", err)
	}
}

// Every code has its own number, and the number leads back to the code.
func TestCodesHaveNumbers(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("log_refusal.go")
	if err != nil {
		t.Fatal(err)
	}
	if named := regexp.MustCompile(`Code = "`).FindAll(source, -1); len(named) != len(codes) {
		t.Errorf("%d codes have a number, want %d: append the new ones to codes", len(codes), len(named))
	}
	for i, c := range codes {
		if n := numberOfCode(c); int(n) != i+1 || codeOfNumber(n) != c {
			t.Errorf("code %q has number %d, which means %q", c, n, codeOfNumber(n))
		}
	}
	if c := codeOfNumber(numberOfCode("not a code")); c != ErrInternal {
		t.Errorf("an unknown code becomes %q", c)
	}
	if c := codeOfNumber(255); c != ErrInternal {
		t.Errorf("an unknown number means %q", c)
	}
}

// BenchmarkRequests remembers a million ids, and reports how many bytes each one takes.
func BenchmarkRequests(b *testing.B) {
	const count = 1_000_000
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		r := newRequests()
		r.remembers(1, count)
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/count, "B/id")
		runtime.KeepAlive(&r)
	}
}
