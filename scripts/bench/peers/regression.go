package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// tolerated is the share of a published ratio that a run must reach.
const tolerated = 0.8

// against returns an error for each row whose ratio to etcd has fallen by more than a fifth
// since the results in a file.
func (all *results) against(path string) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var published results
	if err := json.Unmarshal(raw, &published); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	var errs []error
	for _, before := range published {
		for _, now := range *all {
			if was, is := before.ratios("lockstep"), now.ratios("lockstep"); now.row == before.row && was != nil && median(is) < tolerated*median(was) {
				errs = append(errs, fmt.Errorf("%s: %.2f times etcd's rate, but %.2f in %s", now.row, median(is), median(was), path))
			}
		}
	}
	return errors.Join(errs...)
}
