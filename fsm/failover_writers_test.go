package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// connects creates a replicated volume, and attaches it to an instance, or to a host if instance is empty.
func (l *log) connects(volume, instance, mode string) {
	l.tb.Helper()
	l.volume(volume, true)
	l.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "at-" + volume, VolumeID: volume, Instance: instance, Mode: mode}},
		fsm.UpdateAttachment{ID: "at-" + volume, HostName: "worker", Mode: mode})
}

func switchover(target string) fsm.RequestFailover {
	return fsm.RequestFailover{ID: "f1", Cluster: dev, Target: target, Mode: fsm.Planned}
}

func (l *log) attachedClients() uint64 {
	f, _ := restored(l.tb, l.s).Failover("f1")
	return f.AttachedClients
}

func TestG17_SwitchoverCountsTheClientsThatKeepRunning(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}}, canReplicateDisks(n1))
	l.connects("v1", "DB", "rw")
	l.connects("v2", "db", "rw")
	l.connects("v3", "", "rw")
	l.connects("v4", "reader", fsm.ModeReadOnly)
	l.do(fsm.SelectDisks{Cluster: dev, Selection: fsm.DiskSelection{All: true}}, disksOf(l.s, "web", "root", "swap"))

	for name, test := range map[string]struct {
		mode fsm.Mode
		run  *fsm.RunOptions
		want uint64
	}{
		"without a run":       {fsm.Planned, nil, 3},
		"with instances":      {fsm.Planned, &fsm.RunOptions{Servers: true}, 1},
		"with one left":       {fsm.Planned, &fsm.RunOptions{Servers: true, Leave: []string{"web"}}, 2},
		"a run without Nova":  {fsm.Planned, &fsm.RunOptions{Enable: true}, 3},
		"in a forced request": {fsm.Forced, nil, 0},
	} {
		request := fsm.RequestFailover{Cluster: dev, Target: "site-b", Mode: test.mode, Run: test.run}
		equal(t, name, l.s.Writers(request, request.MeansToStop).Count, test.want)
	}
}

func TestG17_SwitchoverWithAttachedClientsNeedsConsent(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.connects("v1", "db", "rw")
	request := switchover("site-b")
	equal(t, "reason", l.refusal(request, fsm.ErrConflict).Reason, fsm.ClientsAttached)

	request.Attached = true
	l.do(request)
	l.drain("f1")
	l.assign("f1", n1)
	l.claim("f1")
	l.do(l.completed("f1", 0))
	equal(t, "clients on record", l.attachedClients(), 1)

	// The attachment now leads to the former primary, so its client cannot write to the volume.
	l.tell()
	l.do(fsm.RequestFailover{ID: "back", Cluster: dev, Target: fsm.DefaultBackendID, Mode: fsm.Planned})
}

func TestG17_ClientThatHasReadItsNewConnectionNeedsConsent(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.connects("v1", "", "rw")
	l.failsOver("f0", "site-b")
	back := switchover(fsm.DefaultBackendID)
	equal(t, "writers before the read", l.s.Writers(back, back.MeansToStop).Count, 0)

	l.do(fsm.KeepExport{Host: n1, Epoch: l.cluster(dev).Epoch, VolumeID: "v1", AttachmentID: "at-v1", Info: "sealed"})
	equal(t, "reason", l.refusal(back, fsm.ErrConflict).Reason, fsm.ClientsAttached)
}

func TestG17_ClientOfAVolumeThatWasRetypedUnderItNeedsConsent(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
	l.volume("v1", false)
	l.attach("a", fsm.AttachAttached)
	l.done(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "on", Name: "on", ExtraSpecs: replicated}}, fsm.RetypeVolume{ID: "v1", Type: "on", Host: n1})
	equal(t, "reason", l.refusal(switchover("site-b"), fsm.ErrConflict).Reason, fsm.ClientsAttached)
}

func TestG17_RunSwitchesOnlyWithClientsThatItHasStoppedOrMayLeave(t *testing.T) {
	t.Parallel()
	stopped := fsm.RunServer{ID: "db", State: fsm.ServerStopped}
	for name, test := range map[string]struct {
		server     fsm.RunServer
		lateClient bool
		consent    bool
		switches   bool
		onRecord   uint64
	}{
		"stopped":                  {server: stopped, switches: true},
		"already off":              {server: fsm.RunServer{ID: "db", State: fsm.ServerWaiting}, switches: true},
		"left behind":              {server: fsm.RunServer{ID: "db", State: fsm.ServerLeft}},
		"unknown to Nova":          {server: fsm.RunServer{ID: "other", State: fsm.ServerWaiting}},
		"attached during the stop": {server: stopped, lateClient: true},
		"the same, with consent":   {server: stopped, lateClient: true, consent: true, switches: true, onRecord: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.connects("v1", "db", "rw")
			request := withServers("f1", "site-b", fsm.Planned)
			request.Attached = test.consent
			l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}}, request)
			l.runsStep("list", test.server)
			if test.lateClient {
				l.connects("v2", "new", "rw")
			}
			l.runsStep("stop")

			equal(t, "the failover has begun", l.lastRun().Failover != "", test.switches)
			if !test.switches {
				equal(t, "reason", l.lastRun().Error.Reason, fsm.ClientsAttached)
				return
			}
			l.drain("f1")
			l.runSwitches()
			equal(t, "clients on record", l.attachedClients(), test.onRecord)
		})
	}
}
