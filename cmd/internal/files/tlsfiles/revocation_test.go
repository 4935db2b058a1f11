package tlsfiles_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

func TestARevokedKeyCompletesNoHandshake(t *testing.T) {
	t.Parallel()
	dir := authority(t, "east")
	files := paths(t, dir, "node2")
	one := open(t, paths(t, dir, "node1"), "node1")
	two := open(t, files, "node2")
	_, key, err := tlsfiles.ReadKey(files.Cert)
	if err != nil {
		t.Fatal(err)
	}
	if err, _ := talk(t, one.Listen(), two.Dial("node1")); err != nil || one.ShownKey("node2") != key {
		t.Fatalf("before the revocation: key %q, want %q, error %v", one.ShownKey("node2"), key, err)
	}

	one.RefuseRevoked(func(node, shown string) bool { return node == "node2" && shown == key })
	if err, _ := talk(t, one.Listen(), two.Dial("node1")); err == nil {
		t.Error("the revoked node can connect")
	}
	if _, err := talk(t, two.Listen(), one.Dial("node2")); err == nil {
		t.Error("the revoked node can answer")
	}
}
