package raftshim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

type playedLog struct{ commit, last uint64 }

func (l playedLog) CommitIndex() uint64 { return l.commit }
func (l playedLog) LastIndex() uint64   { return l.last }

func TestOnlyAFollowerThatNobodyWaitsForRests(t *testing.T) {
	t.Parallel()
	const sent, answered, never = time.Millisecond, 3 * time.Millisecond, time.Hour
	seventh := &raft.AppendEntriesRequest{PrevLogEntry: 6, Entries: []*raft.Log{{Index: 7}}}
	for name, test := range map[string]struct {
		message   *raft.AppendEntriesRequest
		log       playedLog
		end, want time.Duration
	}{
		"committed without it":    {seventh, playedLog{7, 7}, never, longestRest},
		"needed for the commit":   {seventh, playedLog{6, 7}, never, 0},
		"still catching up":       {seventh, playedLog{8, 8}, never, 0},
		"no entries":              {&raft.AppendEntriesRequest{PrevLogEntry: 7}, playedLog{7, 7}, never, 0},
		"ended before it is sent": {seventh, playedLog{7, 7}, 0, longestRest},
		"ended on its way":        {seventh, playedLog{7, 7}, 2 * sent, 0},
		"ended in the rest":       {seventh, playedLog{7, 7}, answered + time.Millisecond, time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var r rests
				defer time.AfterFunc(test.end, r.end).Stop()
				<-time.After(sent)
				rest := r.after(test.message, test.log)
				<-time.After(answered - sent)
				began := time.Now()
				rest()
				if took := time.Since(began); took != test.want {
					t.Errorf("rested %v, want %v", took, test.want)
				}
			})
		})
	}
}
