package rbd

import (
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// attempt identifies the calls of one executor for one planned failover.
type attempt struct {
	failover string
	token    driverhost.Token
}

// stepProgress remembers which images have passed one step in the latest attempt. The agent repeats a
// call until all have passed, and each repeat would otherwise open every image again.
type stepProgress struct {
	mu     sync.Mutex
	latest attempt
	done   map[string]bool
}

// runStep calls step with the images that have not passed it, and expects one error for each. It
// returns the images that are still left, and the errors of the step.
func (s *stepProgress) runStep(a attempt, images []string, step func(left []string) []error) ([]string, []error) {
	isDone := func(name string) bool { return s.done[name] }

	left := slices.Clone(images)
	s.mu.Lock()
	if s.latest == a {
		left = slices.DeleteFunc(left, isDone)
	}
	s.mu.Unlock()

	errs := step(left)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest != a || s.done == nil {
		s.latest = a
		s.done = map[string]bool{}
	}
	for i, err := range errs {
		s.done[left[i]] = err == nil
	}
	return slices.DeleteFunc(left, isDone), errs
}

func (s *stepProgress) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = nil
}
