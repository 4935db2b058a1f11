package fsm_test

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (l *log) end(op fsm.Operation, problem string) fsm.EndOperation {
	return fsm.EndOperation{Operation: op.ID, Host: op.Host, Epoch: l.cluster(op.Cluster).Epoch, Error: problem}
}

func (l *log) cluster(name string) fsm.Cluster {
	cl, _ := l.s.Cluster(name)
	return cl
}

func (l *log) failover(id string) fsm.Failover {
	f, _ := l.s.Failover(id)
	return f
}

// member returns a member's record in the failover f1.
func (l *log) member(host string) fsm.Member {
	for _, m := range l.failover("f1").Members {
		if m.Host == host {
			return m
		}
	}
	return fsm.Member{}
}

func (l *log) service(host string) fsm.Service {
	svc, _ := l.s.Service(host)
	return svc
}

func (l *log) vol(id string) fsm.Volume {
	v, _ := l.s.Volume(id)
	return v
}

func (l *log) snap(id string) fsm.Snapshot {
	sn, _ := l.s.Snapshot(id)
	return sn
}

// read returns everything that a reader can see of volumes and snapshots.
func (l *log) read() string {
	var out string
	for v := range l.s.Volumes(0) {
		out += fmt.Sprintf("%+v\n", v)
	}
	for sn := range l.s.Snapshots(0) {
		out += fmt.Sprintf("%+v\n", sn)
	}
	for g := range l.s.Groups(0) {
		out += fmt.Sprintf("%+v\n", g)
	}
	return out
}

// availability returns which members of dev are disabled, and why.
func (l *log) availability() string {
	cl := l.cluster(dev)
	out := fmt.Sprint(cl.Frozen, cl.Disabled, cl.DisabledReason)
	for svc := range l.s.Members(dev) {
		out += fmt.Sprint("; ", svc.Host, svc.Disabled, svc.DisabledReason)
	}
	return out
}
