package nodes

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestOnlyNetworkErrorsOfAPeerAreShortened(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]string{
		`Post "/who": dial tcp h:1: connect: connection refused`: "n1 is unreachable at h:1: connection refused",
		`Post "/who": context deadline exceeded`:                 "n1 is unreachable: the request timed out",
		"the certificate has expired":                            "the certificate has expired",
	} {
		if _, got := peerError(client.Peer{ID: "n1", Error: raw}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
