package cls_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// storedSnapshot is a primary mirror snapshot with one peer, as Ceph 16.2.15 has stored it.
func storedSnapshot() []byte {
	stored, _ := hex.DecodeString("0808d30000000600000000000000590000002e6d6972726f722e7072696d6172792e39663133613534392d396532632d343364342d" +
		"393639622d3631613933623036643337662e38313836383631322d393663632d343465372d393132662d656365353639663233336133" +
		"000000040000000000000000000000000001014a000000030000000001010000002400000037656362303837322d666634322d34353563" +
		"2d613634632d61303732663564306531303900000000feffffffffffffff000000000000000000000000b21a3c6bb77f7e010000000000")
	return stored
}

func TestAPeerCanBeAddedToASnapshotAndRemovedWithoutATrace(t *testing.T) {
	added, err := cls.EditSnapshotPeers(storedSnapshot(), func(peers []string) []string { return append(peers, "new", "new") })
	if err != nil {
		t.Fatal(err)
	}
	removed, err := cls.EditSnapshotPeers(added, func(peers []string) []string {
		if want := []string{"7ecb0872-ff42-455c-a64c-a072f5d0e109", "new"}; !slices.Equal(peers, want) {
			t.Errorf("got the peers %q, want %q", peers, want)
		}
		return peers[:1]
	})
	if err != nil || !bytes.Equal(removed, storedSnapshot()) {
		t.Errorf("got %x, %v", removed, err)
	}
}

func TestASnapshotOfAnotherEncodingIsNotEdited(t *testing.T) {
	const namespaceAt = 124
	others := [][]byte{append(storedSnapshot(), 0)}
	for size := range storedSnapshot() {
		others = append(others, storedSnapshot()[:size])
	}
	for _, position := range []int{0, 1, namespaceAt, namespaceAt + 6} { // the versions, and the kind of the namespace
		other := storedSnapshot()
		other[position]++
		others = append(others, other)
	}
	for _, other := range others {
		if _, err := cls.EditSnapshotPeers(other, slices.Clone); !errors.Is(err, cls.ErrSnapshotEncoding) {
			t.Errorf("%x: got %v", other, err)
		}
	}
}
