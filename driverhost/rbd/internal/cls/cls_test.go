package cls_test

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// The driver's tests decode the answers of real OSDs. These cover what no present Ceph sends.

func answering(output []byte) cls.Reader {
	return func(string, ...cls.Call) ([]byte, error) { return output, nil }
}

func sized(content []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(content))), content...)
}

// imageList encodes one image with snapshot mirroring and no status, in a future version.
func imageList(oldestCompatible byte) []byte {
	image := slices.Concat(sized([]byte("global")), []byte{1, 1}, []byte("a new field"))
	return slices.Concat([]byte{1, 0, 0, 0}, sized([]byte("abc")), []byte{9, oldestCompatible}, sized(image), []byte{0, 0, 0, 0})
}

func TestFieldsOfLaterVersionsAreSkipped(t *testing.T) {
	images, err := answering(imageList(1)).MirroredImages("", 1)
	if err != nil || !slices.Equal(images, []cls.MirroredImage{{ID: "abc"}}) {
		t.Errorf("got %+v, %v", images, err)
	}
}

func TestIncompatibleVersionIsRefused(t *testing.T) {
	_, err := answering(imageList(9)).MirroredImages("", 1)
	if err == nil || !strings.Contains(err.Error(), "upgrade the driver") {
		t.Errorf("got %v", err)
	}
}

func TestTruncatedAnswerIsAnError(t *testing.T) {
	whole := imageList(1)
	for size := range whole {
		if _, err := answering(whole[:size]).MirroredImages("", 1); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", size, len(whole))
		}
	}
}
