package main

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestFaultsOverlapOnlyAsPlanned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var got []string
		note := func(event string) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, event)
		}
		perform(t.Context(), []planned{
			{kind: OldDisk, at: time.Second, lasts: 2 * time.Second},
			{kind: Kill, at: 9 * time.Second, lasts: 4 * time.Second},
			{kind: Loss, at: 10 * time.Second, lasts: time.Second},
		}, func(p planned) func() {
			note("break " + string(p.kind))
			return func() {
				if p.kind == OldDisk {
					time.Sleep(time.Minute)
				}
				note("mend " + string(p.kind))
			}
		})
		want := []string{"break old-disk", "mend old-disk", "break kill", "break loss", "mend loss", "mend kill"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
