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

// stepProgress remembers the images for which the latest attempt has taken a step. The agent repeats a
// call until all have, and each repeat would otherwise open every image again.
type stepProgress struct {
	mu     sync.Mutex
	latest attempt
	done   map[string]bool
}

// runStep calls step with the images that have not taken it. It returns those that are still left,
// and the errors of the step.
func (f *stepProgress) runStep(a attempt, images []string, step func(left []string) []error) ([]string, []error) {
	f.mu.Lock()
	left := slices.DeleteFunc(slices.Clone(images), func(name string) bool { return f.latest == a && f.done[name] })
	f.mu.Unlock()
	errs := step(left)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.latest != a || f.done == nil {
		f.latest, f.done = a, map[string]bool{}
	}
	for i, err := range errs {
		f.done[left[i]] = err == nil
	}
	return slices.DeleteFunc(left, func(name string) bool { return f.done[name] }), errs
}

func (f *stepProgress) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = nil
}
