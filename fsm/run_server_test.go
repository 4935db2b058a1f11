package fsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// fillRun opens a run, and reports as many servers as it can have. Each report spreads over the whole list.
func (l *log) fillRun() fsm.StepTask {
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}}, fsm.FollowServers{ID: "f1", Cluster: dev})
	task := l.claimStep("list")
	inRun, inReport := l.s.ServerLimits()
	all := make([]fsm.RunServer, inRun)
	for i := range all {
		all[i] = fsm.RunServer{ID: fmt.Sprint(i * 7919 % inRun), State: fsm.ServerWaiting}
	}
	for batch := range slices.Chunk(all, inReport) {
		l.do(fsm.ReportServers{Task: task, Servers: batch})
	}
	return task
}

func TestTheLargestRunStaysSortedAndSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	task := l.fillRun()
	l.do(fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "7", State: fsm.ServerBlocked}}})

	var snapshot bytes.Buffer
	if _, err := l.s.WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := fsm.ReadState(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	r, _ := restored.Run("f1")
	equal(t, "servers", len(r.Servers), fsm.MaxServers)
	equal(t, "blocked", r.Count(fsm.ServerBlocked), 1)
	equal(t, "sorted", slices.IsSortedFunc(r.Servers, func(a, b fsm.RunServer) int { return strings.Compare(a.ID, b.ID) }), true)
}

func TestARunOfAnOlderFormatKeepsItsLimit(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 6)
	task := l.fillRun()
	equal(t, "servers", len(l.lastRun().Servers), 10_000)
	l.refused(fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "one more"}}}, fsm.ErrTooLarge)
}
