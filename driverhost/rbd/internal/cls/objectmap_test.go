package cls_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// imageWithMap answers for an image with the given features and flags, and a map of five objects.
func imageWithMap(features, flags uint64) cls.Reader {
	answers := map[string][]byte{
		"get_features":    append(binary.LittleEndian.AppendUint64(nil, features), make([]byte, 8)...),
		"get_flags":       binary.LittleEndian.AppendUint64(nil, flags),
		"object_map_load": {14, 0, 0, 0, 1, 1, 8, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 0b01_00_11_10, 0b11_00_00_00, 0, 0, 0, 0},
	}
	return func(_ string, calls ...cls.Call) (output []byte, _ error) {
		for _, call := range calls {
			output = append(output, answers[call.Method]...)
		}
		return output, nil
	}
}

func TestObjectMapHasTheFirstObjectInTheHighestBits(t *testing.T) {
	loaded, err := imageWithMap(1<<3, 0).ObjectMap("1", cls.Head)
	if err != nil {
		t.Fatal(err)
	}
	want := []cls.ObjectState{cls.ObjectChanged, cls.ObjectAbsent, cls.ObjectClean, cls.ObjectPending, cls.ObjectClean, cls.ObjectAbsent}
	for name, m := range map[string]cls.ObjectMap{"loaded": loaded, "built": cls.NewObjectMap(want...)} {
		var got []cls.ObjectState
		for object := range uint64(len(want)) {
			got = append(got, m.State(object))
		}
		if !slices.Equal(got, want) {
			t.Errorf("the %s map has %v, want %v", name, got, want)
		}
	}
}

func TestUntrustedObjectMapCallsEveryObjectChanged(t *testing.T) {
	for name, image := range map[string]cls.Reader{
		"no feature":        imageWithMap(0, 0),
		"invalid map":       imageWithMap(1<<3, 1),
		"invalid fast-diff": imageWithMap(1<<3, 2),
	} {
		m, err := image.ObjectMap("1", cls.Head)
		if err != nil || m.Valid() || m.State(1) != cls.ObjectChanged {
			t.Errorf("%s: got %+v, %v", name, m, err)
		}
	}
}
