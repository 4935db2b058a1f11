package fsm_test

import (
	"io"
	"reflect"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Readers share one copy of the state without a lock, while the original changes. So only
// Apply and Clone may write to a state. The race detector notices any other method that
// does, even if it only fills a cache.
//
//race:run It is the one test of fsm that starts goroutines.
func TestReadersOfACopyNeedNoLock(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.everything(fsm.Format)
	shared := l.s.Clone()
	before := digest(t, shared)
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() { callReaders(shared) })
	}
	for range 100 {
		l.do(fsm.SetServiceDisabled{Host: n3, Disabled: true}, fsm.SetServiceDisabled{Host: n3})
	}
	readers.Wait()
	if digest(t, shared) != before {
		t.Error("a reader has changed the state")
	}
}

// callReaders calls every method that reads a state, with the names of records of all kinds.
func callReaders(s *fsm.State) {
	names := []string{dev, lone, n1, "node1", "site-b", "v0", "v4", "s0", "gold", "replicating", "g1", "promoting", "p", ""}
	for method, call := range reflect.ValueOf(s).Methods() {
		if method.Name == "Apply" || method.Name == "Clone" {
			continue
		}
		if call.Type().NumIn() == 0 || method.Name == "WriteTo" { // no name changes the call
			callReader(call)
			continue
		}
		for _, first := range names {
			for _, second := range names {
				callReader(call, first, second)
			}
		}
	}
}

// callReader calls a method and iterates over what it returns. Its first two strings are given.
func callReader(call reflect.Value, given ...string) {
	var args []reflect.Value
	for in := range call.Type().Ins() {
		arg := reflect.New(in).Elem()
		switch in {
		case reflect.TypeFor[string]():
			arg.SetString(given[0])
			given = append(given[1:], "site-b")
		case reflect.TypeFor[int]():
			arg.SetInt(100)
		case reflect.TypeFor[io.Writer]():
			arg.Set(reflect.ValueOf(io.Discard))
		case reflect.TypeFor[*fsm.Attachment]():
			arg.Set(reflect.ValueOf(&fsm.Attachment{VolumeID: given[0]}))
		case reflect.TypeFor[*fsm.Cluster]():
			arg.Set(reflect.ValueOf(&fsm.Cluster{Name: dev, ActiveBackendID: "site-b"}))
		case reflect.TypeFor[*fsm.Volume](), reflect.TypeFor[*fsm.Group](), reflect.TypeFor[*fsm.VolumeType](), reflect.TypeFor[*fsm.VolumeBackup](),
			reflect.TypeFor[*fsm.AutoPolicy](), reflect.TypeFor[*fsm.AutoTerms](), reflect.TypeFor[*fsm.BackupSchedule](), reflect.TypeFor[*fsm.Run](),
			reflect.TypeFor[*fsm.Failover](), reflect.TypeFor[*fsm.Point](), reflect.TypeFor[*fsm.PointSet](), reflect.TypeFor[*fsm.PointHistory]():
			arg.Set(reflect.New(in.Elem()))
		case reflect.TypeFor[fsm.Command]():
			arg.Set(reflect.ValueOf(fsm.SetFrozen{Cluster: given[0]}))
		}
		args = append(args, arg)
	}
	if call.Type().IsVariadic() {
		args = args[:len(args)-1]
	}
	for _, result := range call.Call(args) {
		switch {
		case result.Kind() != reflect.Func:
		case result.Type().CanSeq2():
			for range result.Seq2() {
			}
		default:
			for range result.Seq() {
			}
		}
	}
}
