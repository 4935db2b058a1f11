// Package diskfaults_test checks that the file driver survives disk faults. It runs the
// driver under strace, and injects a fault at each system call that changes files: a kill,
// errors, and a kill with the loss of everything that was not synced. After each fault, it
// starts the driver again and repeats the interrupted call. It then checks that no
// acknowledged data is lost, no unfinished file is visible, no token goes back, no
// leftovers remain, and a failover works.
package diskfaults_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The checker finds each way in which a fault could break a promise: here the sites are
// damaged on purpose.
func TestTheCheckerSees(t *testing.T) {
	t.Parallel()
	story := t.TempDir()
	if err := prepare(t.Context(), story); err != nil {
		t.Fatal(err)
	}
	put := func(path, data string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, path), []byte(data), 0o600) }
	}
	for name, tt := range map[string]struct {
		damage func(dir string) error
		want   string
	}{
		"nothing":                   {func(string) error { return nil }, ""},
		"a lost volume":             {func(dir string) error { return os.Remove(filepath.Join(dir, "default/volumes/volume-v1")) }, "lacks volumes/volume-v1"},
		"a lost byte":               {func(dir string) error { return content{2, 7}.write(filepath.Join(dir, "default/volumes/volume-v1")) }, "has 7 at 0, want 8"},
		"a short volume":            {func(dir string) error { return os.Truncate(filepath.Join(dir, "default/volumes/volume-v1"), 1<<30) }, "bytes, want 2 GiB"},
		"an incomplete volume":      {put("default/volumes/volume-v9", ""), "never created"},
		"a lower token":             {put("site-b/token", `{"role":"secondary","token":{"epoch":1}}`), "decreased"},
		"a site that is not active": {put("default/token", `{"role":"demoted","token":{"epoch":3,"claim":1}}`), "is demoted"},
		"a part of a copy":          {put("site-b/staging/volume-v1.X.tmp", ""), "staging/volume-v1.X.tmp is left over"},
		"a deleted replica":         {put("site-b/replicas/volume-v2", ""), "replicas/volume-v2 is left over"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "sites")
			if err := clone(t.Context(), scene(story, inStep), dir); err != nil {
				t.Fatal(err)
			}
			was, err := marks(dir)
			if err := errors.Join(err, tt.damage(dir)); err != nil {
				t.Fatal(err)
			}
			err = checkPromised(dir, was, before(inStep))
			if err == nil {
				err = checkInStep(dir, before(inStep))
			}
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("the checker reports %v, want %q", err, tt.want)
			}
		})
	}
}

// inStep is a step of the story before which all is replicated.
const inStep = 12
