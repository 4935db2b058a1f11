package rbd

import (
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// attempt names the calls of one executor for one planned failover.
type attempt struct {
	failover string
	token    driverhost.Token
}

// finished remembers the images for which the latest attempt has taken a step. The agent repeats a
// call until all have, and each repeat would otherwise open every image again.
type finished struct {
	mu   sync.Mutex
	of   attempt
	done map[string]bool
}

// advance calls step with the images that have not taken it. It returns those that are still left,
// and the errors of the step.
func (f *finished) advance(a attempt, images []string, step func(left []string) []error) ([]string, []error) {
	f.mu.Lock()
	left := slices.DeleteFunc(slices.Clone(images), func(name string) bool { return f.of == a && f.done[name] })
	f.mu.Unlock()
	errs := step(left)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of != a || f.done == nil {
		f.of, f.done = a, map[string]bool{}
	}
	for i, err := range errs {
		f.done[left[i]] = err == nil
	}
	return slices.DeleteFunc(left, func(name string) bool { return f.done[name] }), errs
}

func (f *finished) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = nil
}
