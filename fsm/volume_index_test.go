package fsm_test

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func idsOfVolumes(volumes iter.Seq[fsm.Volume]) string {
	var ids []string
	for v := range volumes {
		ids = append(ids, v.ID)
	}
	return fmt.Sprint(ids)
}

// indexesAgree checks that each index finds what a look at all volumes does.
func indexesAgree(t *testing.T, s *fsm.State) {
	t.Helper()
	all := slices.Collect(s.Volumes(0))
	for field, text := range map[fsm.VolumeField]func(fsm.Volume) string{
		fsm.ByName:    func(v fsm.Volume) string { return v.Name },
		fsm.ByProject: func(v fsm.Volume) string { return v.ProjectID },
		fsm.ByStatus:  func(v fsm.Volume) string { return string(v.Status) },
	} {
		for i, like := range all {
			differs := func(v fsm.Volume) bool { return fsm.CompareText(text(v), text(like)) != 0 }
			found, want := slices.Collect(s.VolumesWith(field, text(like), like.Index+1)), slices.DeleteFunc(slices.Clone(all[i:]), differs)
			if field == fsm.ByStatus { // the record of a volume out of reach has another status
				found = slices.DeleteFunc(found, differs)
			}
			equal(t, "volumes with "+text(like), idsOfVolumes(slices.Values(found)), idsOfVolumes(slices.Values(want)))
		}
	}
	slices.SortFunc(all, func(a, b fsm.Volume) int {
		return cmp.Or(fsm.CompareText(a.Name, b.Name), cmp.Compare(a.Index, b.Index))
	})
	for _, reverse := range []bool{false, true} {
		equal(t, "volumes by name", idsOfVolumes(s.VolumesByName(nil, reverse)), idsOfVolumes(slices.Values(all)))
		if half := len(all) / 2; half > 0 {
			equal(t, "the second half by name", idsOfVolumes(s.VolumesByName(&all[half], reverse)), idsOfVolumes(slices.Values(all[half+1:])))
		}
		slices.Reverse(all)
	}
}

func TestCompareText(t *testing.T) {
	t.Parallel()
	for pair, want := range map[[2]string]int{{"data", "DATA"}: 0, {"é1", "É1"}: 0, {"a", "B"}: -1, {"_", "a"}: 1, {"ab", "A"}: 1, {"", "a"}: -1} {
		equal(t, fmt.Sprint(pair), fsm.CompareText(pair[0], pair[1]), want)
	}
}

func TestARestoredIndexHasTheOrderOfNames(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, fsm.Format)
	for i, name := range []string{"b", "A", "a", "", "Élan", "éa", "_", "a-long-name-2", "A-LONG-NAME-1", "a-long-é", "a-long-z"} {
		l.index++
		v := fsm.Volume{ID: fmt.Sprint("v", i), Name: name, ProjectID: fmt.Sprint("p", i), Host: slices.Collect(l.s.Services())[0].Host, Size: 1}
		equal(t, "creation", l.s.Apply(fsm.Meta{Index: l.index}, fsm.CreateVolume{Volume: v}), nil)
	}
	indexesAgree(t, restored(t, l.s))
}
