package snapshotfile_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
)

func TestEmptyOrCompressedContentIsNamed(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{"": "f is empty", "\x1f\x8b\x08\x00\x00": "f is compressed: unpack it with 'gzip -d'"} {
		_, _, err := snapshotfile.Decode("f", strings.NewReader(content))
		if !errors.Is(err, snapshotfile.ErrUnreadable) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", content, err, want)
		}
	}
}
