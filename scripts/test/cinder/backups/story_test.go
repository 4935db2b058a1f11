//go:build backups

package backups_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestJobsOutliveTheirMemberAndTheirSite(t *testing.T) {
	for kind, starter := range map[string]string{"directory": "", "swift": "./start-swift", "s3": "./start-ceph", "ceph": "./start-ceph"} {
		t.Run(kind, func(t *testing.T) {
			l := newLab(t, setup{kind: kind, starter: starter, bandwidth: 1}) // so that a job has a middle
			l.typed("volume type create replicated --replicated")
			db := l.typed("volume create --size 1 --type replicated --name db --wait")
			copied := l.typed("volume create --size 1 --type replicated --name copy --wait")
			l.write(db, 1, 0, 1)
			l.write(db, 2, 300, 80)
			l.write(copied, 3, 900, 1)

			l.typed("volume backup create db")
			l.interrupt(l.killMember)
			l.write(db, 4, 310, 3)
			l.tool("cp", l.address(db), l.Path("want"))
			l.typed("drill prod@files --yes --wait") // the replicas are current
			newest := l.typed("volume backup create db --incremental")
			l.interrupt(l.failOver("site-b", "forced"))
			l.same(l.Path("want"), l.cinderRestores(newest))

			l.typed("volume backup restore " + newest + " --over copy --yes")
			l.interruptVerification(l.killMember)
			l.interrupt(l.killMember, l.failOver("default", "planned"))
			l.AwaitOutput(l.Nodes[0], 0, "available", "volume", "show", "copy")
			l.same(l.Path("want"), l.address(copied))
		})
	}
}

func TestJobsOfOtherDriversOutliveTheirMember(t *testing.T) {
	for _, driver := range []string{"ceph", "hosted"} {
		t.Run(driver, func(t *testing.T) {
			l := newLab(t, setup{kind: "directory", driver: driver, bandwidth: 1})
			db := l.typed("volume create --size 1 --type __DEFAULT__ --wait")
			copied := l.typed("volume create --size 1 --type __DEFAULT__ --wait")
			l.write(db, 1, 0, 1)
			l.write(db, 2, 300, 80)
			l.write(copied, 3, 900, 1)
			l.typed("volume backup create " + db)
			l.interrupt(l.killMember)

			l.write(db, 4, 310, 80)
			newest := l.typed("volume backup create --incremental " + db)
			l.interrupt()
			l.typed("volume backup restore " + newest + " --yes --over " + copied)
			l.interruptVerification()
			l.interrupt(l.killMember)
			l.same(l.address(db), l.address(copied))
			l.Run(l.Nodes[0], "volume", "retention", "set", "--scope", "none")
			l.Run(l.Nodes[0], "volume", "delete", db, "--wait") // nothing of the jobs is in the way
		})
	}
}

// typed runs a command, and returns the id that it prints.
func (l *lab) typed(line string) string {
	l.Helper()
	out := l.Run(l.Nodes[0], strings.Fields(line+" -o json")...)
	var shown struct{ ID string }
	l.Must(json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&shown))
	return shown.ID
}

func random(seed byte, length int64) []byte {
	data := make([]byte, length)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // it cannot fail
	return data
}

// write puts random bytes into a volume, at an odd offset. It counts in MiB.
func (l *lab) write(volume string, seed byte, offset, length int64) {
	l.put(volume, random(seed, length<<20), offset<<20+7)
}

// awaitJob waits for a state of the only job, which is zero if none runs.
func (l *lab) awaitJob(what string, wanted func(client.Job) bool) (job client.Job) {
	l.Helper()
	l.Await(what, func() error {
		jobs, err := l.api.Jobs(l.Context())
		if job = append(jobs, client.Job{})[0]; err == nil && !wanted(job) {
			return fmt.Errorf("it is %+v", job)
		}
		return err
	})
	return job
}

const phaseVerifying = "verifying"

func isPartlyDone(j client.Job) bool { return j.Done > 0 && j.Done < j.Total }

// interruptVerification lets faults meet an overwrite that has not written yet, and waits until it writes.
// The job stays throttled, or it could finish before the next fault.
func (l *lab) interruptVerification(faults ...func(client.Job)) {
	l.Helper()
	job := l.awaitJob("the job verifies", func(j client.Job) bool { return j.Phase == phaseVerifying && isPartlyDone(j) })
	for _, fault := range faults {
		fault(job)
	}
	l.Run(l.Nodes[0], "volume", "job", "throttle", job.ID, "4")
	l.awaitJob("the job writes", func(j client.Job) bool { return j.Phase != phaseVerifying })
	l.Run(l.Nodes[0], "volume", "job", "throttle", job.ID, fmt.Sprint(l.bandwidth))
}

// interrupt lets faults meet a job that has committed a part of its copy, and then lets it finish.
func (l *lab) interrupt(faults ...func(client.Job)) {
	l.Helper()
	job := l.awaitJob("the job copies", func(j client.Job) bool { return j.Phase != phaseVerifying && isPartlyDone(j) })
	for _, fault := range faults {
		fault(job)
	}
	l.Try(l.Nodes[0], "volume", "job", "throttle", job.ID, "1000") // the job may have ended while a node restarted
	l.awaitJob("the job has ended", func(j client.Job) bool { return j.ID == "" })
	if b, err := l.api.VolumeBackup(l.Context(), job.BackupID); b.Status != "available" {
		l.Fatalf("got %+v, %v", b, err)
	}
}

func (l *lab) killMember(job client.Job) {
	name, _, _ := strings.Cut(job.Member, "@")
	l.Kill(l.Node(name))
	moved := l.awaitJob("another member has the job", func(j client.Job) bool { return j.Member != job.Member })
	if moved.ID != job.ID || moved.Phase != job.Phase || moved.Done < job.Done {
		l.Errorf("the job went from %+v to %+v", job, moved)
	}
	l.Start(l.Node(name))
	l.awaitReady()
}

func (l *lab) failOver(site, mode string) func(client.Job) {
	return func(job client.Job) {
		l.Run(l.Nodes[0], "failover", "prod@files", site, "--mode", mode, "--allow-working-site", "--yes", "--wait")
		l.awaitJob("the failover has met the job", func(j client.Job) bool { return j.ID == job.ID })
	}
}
