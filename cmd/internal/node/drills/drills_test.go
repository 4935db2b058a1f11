package drills_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestOnlyACompleteResultPasses(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*driverhost.DrillCopy){
		"would not promote":                func(c *driverhost.DrillCopy) { c.Follows = false },
		"no copy":                          func(c *driverhost.DrillCopy) { c.Location = "" },
		"accepts no write":                 func(c *driverhost.DrillCopy) { c.Writable = false },
		"differs":                          func(c *driverhost.DrillCopy) { c.Equal = false },
		"behind, more than the RPO target": func(c *driverhost.DrillCopy) { c.Age = 61 * time.Second },
		"no space; no lock":                func(c *driverhost.DrillCopy) { c.Problem = "no space\nno lock" },
		"v1 (name-v1) " + strings.Repeat("ü", 100): func(c *driverhost.DrillCopy) { c.Problem = strings.Repeat("ü", 5000) + "\xff" },
	} {
		inWorld(t, 2, func(w *world) {
			w.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: time.Minute}})
			w.spoil["v1"] = spoil
			r := w.drill(fsm.DrillOptions{})
			if r.State != fsm.RunFailed || len(r.Drill.Failed()) != 1 || !strings.Contains(fmt.Sprint(r.Error.Args), want) || len(w.copies) > 0 {
				w.Errorf("want %q: got %s with %v, and the copies %v", want, r.State, r.Error, w.copies)
			}
		})
	}
}

func TestAnotherAttemptGoesOnWithTheSameSample(t *testing.T) {
	t.Parallel()
	inWorld(t, 3*fsm.MaxDrillBatch, func(w *world) {
		w.before = func(context.Context) error {
			if len(w.asked) == fsm.MaxDrillBatch {
				w.before = nil
				return errCrash
			}
			return nil
		}
		sample := fsm.MaxDrillBatch + 10
		r := w.drill(fsm.DrillOptions{Sample: sample})
		if r.State != fsm.RunDone || r.Steps[0].Tries != 2 || len(r.Drill.Volumes) != sample || r.Drill.Chosen != sample || len(w.asked) != sample {
			w.Errorf("%s after %d tries, with %d results of %d calls", r.State, r.Steps[0].Tries, len(r.Drill.Volumes), len(w.asked))
		}
		if got, want := r.Drill.Drillable.Total, 3*fsm.MaxDrillBatch; got != want {
			w.Errorf("the drill counts %d volumes that it could test, want %d", got, want)
		}
		if next := w.drill(fsm.DrillOptions{Sample: sample}); slices.EqualFunc(r.Drill.Volumes, next.Drill.Volumes, func(a, b fsm.DrilledVolume) bool { return a.ID == b.ID }) {
			w.Error("the next drill has the same sample")
		}
	})
}

func TestSampleBeginsWithTheVolumesThatHaveFailed(t *testing.T) {
	t.Parallel()
	inWorld(t, 100, func(w *world) {
		w.spoil["v7"] = func(c *driverhost.DrillCopy) { c.Equal = false }
		w.drill(fsm.DrillOptions{})
		if r := w.drill(fsm.DrillOptions{Sample: 1}); r.State != fsm.RunFailed {
			w.Errorf("got %s with %+v", r.State, r.Drill.Volumes)
		}
	})
}

func TestVolumeThatIsDeletedMeanwhileFailsNoDrill(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(w *world) {
		w.spoil["v1"] = func(c *driverhost.DrillCopy) {
			w.do(fsm.DeleteVolume{ID: "v1", Host: member})
			*c = driverhost.DrillCopy{Problem: "no such volume"}
		}
		if r := w.drill(fsm.DrillOptions{}); r.State != fsm.RunDone || r.Drill.Chosen != 1 {
			w.Errorf("got %s with %+v", r.State, r.Drill)
		}
	})
}

func TestDrillOfNothingFails(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(w *world) {
		if r := w.drill(fsm.DrillOptions{Project: "other"}); r.State != fsm.RunFailed {
			w.Errorf("got %s", r.State)
		}
	})
}

func TestDrillExpiresAndCopiesAreKeptAsAsked(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(w *world) {
		w.before = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		r := w.drill(fsm.DrillOptions{Keep: 2 * time.Hour})
		if took := r.FinishedAt.Sub(r.RequestedAt); took.Truncate(time.Hour) != fsm.DrillLasts+2*time.Hour || !strings.Contains(fmt.Sprint(r.Error.Args), "--sample") {
			w.Errorf("it ends after %v with %v", took, r.Error)
		}
	})
}

func TestSlowDrillThatMakesProgressDoesNotExpire(t *testing.T) {
	t.Parallel()
	inWorld(t, fsm.MaxDrillBatch+1, func(w *world) {
		w.before = func(ctx context.Context) error { return ticks.Sleep(ctx, fsm.DrillLasts-time.Hour) }
		r := w.drill(fsm.DrillOptions{})
		if took := r.FinishedAt.Sub(r.RequestedAt); r.State != fsm.RunDone || took <= fsm.DrillLasts {
			w.Errorf("the drill is %s after %v: %v", r.State, took, r.Error)
		}
	})
}

func TestProgramGetsTheCopies(t *testing.T) {
	t.Parallel()
	inWorld(t, 2, func(w *world) {
		w.do(fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "boot", Kind: fsm.StepDrill}}}})
		w.drill(fsm.DrillOptions{})
		if got, want := fmt.Sprintf("%s", w.given), `[{v0 name-v0 copy-v0 "v0"} {v1 name-v1 copy-v1 "v1"}]`; got != want {
			w.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestForecastNamesWhatWouldStayBehind(t *testing.T) {
	t.Parallel()
	inWorld(t, 4, func(w *world) {
		w.volume("plain", false)
		w.spoil["v1"] = func(c *driverhost.DrillCopy) { *c = driverhost.DrillCopy{Problem: "no replica"} }
		nova := novatest.New(func(cmd fsm.Command) error { _, err := w.Propose(w.Context(), "", cmd); return err }, "a", "b")
		for id, volumes := range map[string][]string{"follows": {"v0"}, "broken": {"v1"}, "mixed": {"v2", "plain"}, "locked": {"v3"}} {
			state := map[bool]string{true: instances.Resized, false: instances.Active}[id == "locked"]
			if err := nova.Add(instances.Server{ID: id, Name: "name-" + id, Project: "p", Host: "a", State: state, Volumes: volumes}); err != nil {
				w.Fatal(err)
			}
		}
		for compute, want := range map[instances.Compute]string{nil: "plain v1 | broken mixed", nova: "plain v1 | broken locked mixed"} {
			w.runner.Compute = compute
			d := w.drill(fsm.DrillOptions{}).Drill
			if got := names(d.StayingVolumes) + " | " + names(d.StayingServers); got != want {
				w.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func names(all fsm.Stragglers) string {
	var ids []string
	for _, v := range all.Named {
		ids = append(ids, v.ID)
	}
	return strings.Join(ids, " ")
}

func TestPromiseIsWatchedAndItsDrillsBegin(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(w *world) {
		looks := func(lag time.Duration, want string) {
			w.Helper()
			cl, _ := w.state.Cluster(cluster)
			e := preflight.Evidence{Now: time.Now(), Measured: []preflight.Measurement{{BackendID: "site-b", At: time.Now(), Reachable: true, Healthy: true, Lag: lag}}}
			var got []string
			for _, cmd := range drills.Due(w.state, member, &cl, e) {
				if w.do(cmd); fmt.Sprintf("%T", cmd) == "fsm.ScheduleDrill" {
					got = append(got, string(w.finish().State))
				} else if c, ok := cmd.(fsm.ReportPromise); ok {
					got = append(got, fmt.Sprint(c.Breach, " ", c.Broken))
				}
			}
			if strings.Join(got, ", ") != want {
				w.Errorf("got %q, want %q", got, want)
			}
		}
		looks(time.Hour, "")
		w.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: time.Minute, Every: 24 * time.Hour}})
		looks(0, "done")
		looks(time.Hour, "loss true")
		looks(time.Hour, "")
		w.before = func(context.Context) error { return errors.New("no route") }
		time.Sleep(24 * time.Hour)
		looks(0, "loss false, failed")
		looks(0, "drill_failed true")
		time.Sleep(fsm.DrillLasts)
		w.before = nil
		looks(0, "drill_overdue true, done")
		looks(0, "drill_failed false, drill_overdue false")
	})
}
