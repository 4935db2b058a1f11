package fsm_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// anyCinder adds n volumes with snapshots and attachments. Many share their time of creation.
func anyCinder(rng *rand.Rand, n int) []fsm.Record {
	all := cinderAt(dev, "default")
	for _, i := range rng.Perm(n + n/4)[:n] {
		id := fmt.Sprint("v", i)
		at := fsm.Time(i%3) * second
		all = append(all,
			fsm.Record{Volume: &fsm.Volume{
				ID: id, Host: n1, Cluster: dev, ProjectID: "c", Size: 1, Status: fsm.StatusInUse, CreatedAt: at,
				VolumeType: []string{"cinder", fsm.DefaultTypeName}[rng.IntN(2)], GroupID: []string{"c-g", ""}[rng.IntN(2)],
			}},
			fsm.Record{Snapshot: &fsm.Snapshot{ID: id, VolumeID: id, ProjectID: "c", Size: 1, Status: fsm.StatusAvailable, CreatedAt: at}},
			fsm.Record{Attachment: &fsm.Attachment{ID: id, VolumeID: id, Status: fsm.AttachAttached, CreatedAt: at}})
	}
	fsm.Arrange(all)
	return all
}

// difference returns a command for each record in which the state differs.
func difference(s *fsm.State, want []fsm.Record) (cmds []fsm.Command) {
	has := map[fsm.Hash]bool{}
	wanted := map[fsm.RecordKey]bool{}
	for _, r := range want {
		wanted[r.Key()] = true
	}
	for r := range s.Records(fsm.RecordKey{}) {
		has[r.Hash()] = true
		if !wanted[r.Key()] {
			cmds = append(cmds, fsm.ImportRecords{Drop: []fsm.RecordKey{r.Key()}})
		}
	}
	for _, r := range want {
		if !has[r.Hash()] {
			cmds = append(cmds, fsm.ImportRecords{Put: []fsm.Record{r}})
		}
	}
	return cmds
}

// indexed returns what the state derives from imported records.
func indexed(s *fsm.State) string {
	return fmt.Sprint(s.Move().Tally, listedVolumes(s), slices.Collect(s.Snapshots(0)), slices.Collect(s.EveryAttachment(0)), s.GroupVolumes("c-g"),
		s.Usage("c"), s.UsageOfType("c", "cinder"), s.UsageOfType("c", ""), s.VolumesIn(dev), slices.Collect(s.LeftBehind(dev, "site-b")))
}

func TestImportDependsOnlyOnItsLastPass(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 0))
		l := awaiting(t)
		direct := awaiting(t)
		var records []fsm.Record
		for pass := range 4 {
			records = anyCinder(rng, 8)
			cmds := difference(l.s, records)
			rng.Shuffle(len(cmds), func(i, j int) { cmds[i], cmds[j] = cmds[j], cmds[i] })
			if pass < 3 {
				cmds = cmds[:rng.IntN(len(cmds)+1)] // it is killed
			}
			l.do(cmds...)
			equal(t, "indexes after a snapshot", indexed(restored(t, l.s)), indexed(l.s))
		}
		direct.imports(records)
		equal(t, "indexes", indexed(l.s), indexed(direct.s))
		equal(t, "records left to send", len(difference(l.s, records)), 0)
		equal(t, "Cinder's order", slices.IsSortedFunc(slices.Collect(l.s.Volumes(0)), func(a, b fsm.Volume) int {
			return cmp.Or(cmp.Compare(b.CreatedAt, a.CreatedAt), strings.Compare(b.ID, a.ID))
		}), true)
		l.do(difference(l.s, nil)...)
		equal(t, "indexes without records", indexed(l.s), indexed(fsm.NewState()))
	}
}

func TestSecretsCountForAHashAndNotForATally(t *testing.T) {
	t.Parallel()
	plain := cinderAt(dev, "default")
	changed := 0
	sealed := make([]fsm.Record, len(plain))
	for i, r := range plain {
		if sealed[i], _ = r.WithSecrets(func(string) (string, error) { return "sealed", nil }); sealed[i].Hash() != r.Hash() {
			changed++
		}
	}
	equal(t, "changed hashes", changed, 3)
	equal(t, "tally", fsm.TallyOf(sealed), fsm.TallyOf(plain))
}

func TestRecordsAreCheckedWithoutANode(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[fsm.Reason]func(*fsm.Volume){
		"":                     func(v *fsm.Volume) { v.Metadata = make([]fsm.KeyValue, 200) },
		fsm.TextTooLong:        func(v *fsm.Volume) { v.ProviderAuth = strings.Repeat("chap", 2000) },
		fsm.RecordOrphaned:     func(v *fsm.Volume) { v.VolumeType = "gone" },
		fsm.RecordsTooMany:     func(v *fsm.Volume) { v.NameID = migratedID },
		fsm.RecordFieldInvalid: func(v *fsm.Volume) { v.Host = "" },
	} {
		records := cinderAt(dev, "default")
		spoil(records[slices.IndexFunc(records, func(r fsm.Record) bool { return r.Volume != nil })].Volume)
		var got fsm.Reason
		for _, p := range fsm.CheckRecords(slices.Values(records)) {
			got += p.Why.Reason
			equal(t, "it repeats a secret", strings.Contains(p.Why.Error(), "chap"), false)
		}
		equal(t, "problems", got, want)
	}
}

// BenchmarkImport takes 100,000 volumes, snapshots and attachments through the log.
func BenchmarkImport(b *testing.B) {
	records := anyCinder(rand.New(rand.NewPCG(1, 0)), 100_000)
	for b.Loop() {
		l := awaiting(b)
		for batch := range slices.Chunk(records, fsm.MaxImportBatch) {
			entry, err := fsm.Encode(fsm.Meta{}, fsm.ImportRecords{Put: batch})
			_, cmd, unread := fsm.Decode(entry)
			if err := cmp.Or(err, unread); err != nil {
				b.Fatal(err)
			}
			l.do(cmd)
		}
	}
}
