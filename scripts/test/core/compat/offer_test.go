//go:build compat

package compat_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// offer is a set of things that a program may rely on, each in a few words, as in
// "lockstep status: flag --stale, bool". A later version may only add to it.
type offer map[string]bool

var errNoOffer = errors.New("found nothing that the release offers: fix this check")

func (o offer) add(format string, args ...any) { o[fmt.Sprintf(format, args...)] = true }

// offerOf makes an offer of the lines of a text.
func offerOf(text string) offer {
	o := offer{}
	for line := range strings.Lines(text) {
		o[strings.TrimSpace(line)] = true
	}
	return o
}

func (o offer) lackedBy(later offer) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(thing string) bool { return later[thing] })
}

// keptBy returns an error that lists what a later offer lacks. An empty offer is an error,
// too, because the check could not fail.
func (o offer) keptBy(later offer) error {
	if len(o) == 0 {
		return errNoOffer
	}
	if gone := o.lackedBy(later); len(gone) > 0 {
		return fmt.Errorf("this tree must keep what the release offered:\n\t%s", strings.Join(gone, "\n\t"))
	}
	return nil
}

// checkKept is like [offer.keptBy] for what the docs of a release show, to which exceptions apply.
func (v version) checkKept(c check, shown, now offer) error {
	if len(shown) == 0 {
		return errNoOffer
	}
	return accepted.of(v.name, c).excuse(shown.lackedBy(now))
}

// compare holds what this tree offers to each documented release that may be built.
func compare(t *testing.T, c check, find func(*testing.T, version) offer) {
	t.Helper()
	t.Parallel()
	now := find(t, tree)
	for _, r := range releases {
		if r.isDocumented && mayBuild(r) {
			t.Run(r.name, func(t *testing.T) { must(t, r.checkKept(c, find(t, r), now)) })
		}
	}
}
