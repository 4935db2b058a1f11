package bench_test

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// BenchmarkBackupRecords compares what a leader with 18,000 volumes costs without backups, and with seven of each.
// It measures processor time, and each iteration includes an idle minute.
func BenchmarkBackupRecords(b *testing.B) {
	const volumes, backups, goal = 18_000, 7, 2
	without := start(b, setup{})
	without.restore(b, volumes)
	with := start(b, setup{})
	saved, _ := with.backupWith(b, volumes, 0)
	with.restoreBackup(b, withVolumeBackups(b, saved, backups))
	both := [...]*deployment{without, with}
	<-time.After(20 * time.Second) // the work of the start is over then

	stops := [...]func() time.Duration{without.watchLeader(b), with.watchLeader(b)}
	for b.Loop() {
		<-time.After(time.Minute)
	}
	costs := map[string][2]time.Duration{"idle-minute": {stops[0]() / time.Duration(b.N), stops[1]() / time.Duration(b.N)}}
	for name, path := range map[string]string{"scrape": "/metrics", "protection": "/v1/protection", "empty-list": "/v3/backups/detail"} {
		costs[name] = [2]time.Duration{both[0].costOf(b, path), both[1].costOf(b, path)}
	}

	for name, cost := range costs {
		report(b, "ms-"+name+"-baseline", cost[0])
		report(b, "ms-"+name, cost[1])
		b.Logf("%s: %v, baseline %v", name, cost[1], cost[0]) // a failed benchmark reports no metric
		if hasGoal := name == "idle-minute" || name == "scrape"; hasGoal && cost[1] > goal*cost[0] {
			b.Errorf("%s: want at most %d times the baseline", name, goal)
		}
	}
	memory := func(d *deployment) int {
		return sum(b, []string{strconv.Itoa(d.follower().PID())}, "smaps_rollup", `Rss: +(\d+)`)
	}
	b.ReportMetric(float64(memory(with)-memory(without))*1024/(volumes*backups), "B/backup")
}

// withVolumeBackups gives each volume in a state backup a chain of daily backups. The next one is due in half a day.
func withVolumeBackups(b *testing.B, saved []byte, links int) []byte {
	b.Helper()
	const day = 24 * time.Hour
	about, state, err := fsm.ReadBackup(bytes.NewReader(saved))
	must(b, err)
	cl, _ := state.Cluster(clusterName)
	volumes := slices.Collect(state.Volumes(0))
	host := volumes[0].Host
	at := time.Now().Add(-time.Duration(links) * day)
	apply := func(cmd fsm.Command) {
		must(b, state.Apply(fsm.Meta{Index: state.Index() + 1, At: fsm.TimeOf(at)}, cmd))
	}

	for svc := range state.Clone().Members(clusterName) {
		apply(fsm.ReportAbilities{Host: svc.Host, Abilities: fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "far", Site: "far"}}}})
	}
	offset := at.Add(day / 2).Sub(at.Add(day / 2).Truncate(day))
	apply(fsm.SetBackupSchedule{Schedule: fsm.BackupSchedule{Name: "daily", Every: day, Offset: offset, Keep: links, FullEvery: links}})
	for range links {
		at = at.Add(day)
		for _, v := range volumes {
			apply(fsm.StartScheduledBackup{Schedule: "daily", VolumeID: v.ID, BackupID: uuid.NewString(), Host: host})
			apply(fsm.EndOperation{Operation: state.Index(), Host: host, Epoch: cl.Epoch})
		}
	}

	var backup bytes.Buffer
	must(b, fsm.WriteBackup(&backup, about, state))
	return backup.Bytes()
}

// watchLeader returns a function that gives the processor time that the leader has taken since.
func (d *deployment) watchLeader(b *testing.B) func() time.Duration {
	b.Helper()
	leader := []string{strconv.Itoa(d.leader().PID())}
	used := func() time.Duration { return time.Duration(sum(b, leader, "task/*/schedstat", `^(\d+)`)) }
	before := used()
	return func() time.Duration { return used() - before }
}

// costOf returns the processor time that the leader takes to answer a request, as the median of some.
func (d *deployment) costOf(b *testing.B, path string) time.Duration {
	b.Helper()
	var costs []time.Duration
	for range 9 {
		req, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://"+d.leader().API+path, http.NoBody)
		must(b, err)
		req.Header.Set("X-Auth-Token", "other:other")
		stop := d.watchLeader(b)
		resp, err := http.DefaultClient.Do(req)
		must(b, err)
		text, err := io.ReadAll(resp.Body)
		must(b, err)
		costs = append(costs, stop())
		must(b, resp.Body.Close())
		if resp.StatusCode != http.StatusOK {
			b.Fatalf("%s: %s", resp.Status, text)
		}
	}
	return median(costs)
}
