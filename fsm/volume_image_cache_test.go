package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheImageCacheKeepsWhatWasUsedLast(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(offersStores(n1))
	hits := func(image, signature string) bool {
		id := fmt.Sprint(l.index)
		l.now += second
		l.do(fsm.CreateVolume{
			Volume: fsm.Volume{ID: id, Size: 1, Host: n1, Replicated: true}, CacheID: "for-" + id,
			Image: fsm.Image{ID: image, Hash: "h", Signature: fsm.Signature{Value: signature}},
		})
		defer l.finishOps(n1)
		return l.s.Owed(n1, 1)[0].CachedID != ""
	}
	equal(t, "hits", fmt.Sprint(hits("a", ""), hits("b", ""), hits("a", ""), hits("c", ""), hits("a", ""), hits("b", "")), "false false true false true false")
	equal(t, "a hit for an image that was signed since", hits("b", "forged"), false)
	l.conflict(fsm.BeginExport{}, fsm.ExportOfACache)
	l.failsOver("f1", "site-b")
	equal(t, "volumes, and those that are lost", fmt.Sprint(l.s.VolumeCount(), l.s.OutOfReach(dev)), "7 0")
}
