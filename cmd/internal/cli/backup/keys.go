package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/fsm"
)

// keyFiles names the files of the keys that the secrets of a state need, except those at hand.
func keyFiles(s *fsm.State, atHand []string) string {
	var files []string
	for _, id := range seal.Needed(s.Sealed()) {
		if !slices.Contains(atHand, id) {
			files = append(files, seal.File(id))
		}
	}
	return strings.Join(files, ", ")
}

// warnOfKeys says which keys a restore lacks, and where they belong.
func warnOfKeys(w *term.Screen, s *fsm.State, atHand []string, place string) {
	if missing := keyFiles(s, atHand); missing != "" { //mutant:restore-without-its-key-in-silence
		w.Printf("\nThe key for the credentials of volumes is missing: %s. Their instances cannot attach\nuntil you copy it into %s.\n", missing, place)
	}
}

// warnOfKeysAt is warnOfKeys for a running node.
func warnOfKeysAt(ctx context.Context, w *term.Screen, c *client.Client, s *fsm.State) error {
	if keyFiles(s, nil) == "" {
		return nil
	}
	status, err := c.Status(ctx)
	if err == nil {
		warnOfKeys(w, s, status.Keys, "keys/ in the data directory of "+status.Node)
	}
	return err
}
