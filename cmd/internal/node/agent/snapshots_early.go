package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This file has the snapshots that are saved before their time: after a milestone, and when the only node stops.

// milestonesOf describes the changes that a restore must not undo: transfers, switches and revocations.
// It is empty before the first of them.
func milestonesOf(state *fsm.State) string {
	var text strings.Builder
	if last := state.LastTransfer(); last > 0 {
		fmt.Fprintln(&text, last)
	}
	for cl := range state.Clusters() {
		if cl.Epoch > 1 || cl.Held {
			fmt.Fprintln(&text, cl.Name, cl.Epoch, cl.Held)
		}
	}
	for key := range state.NodeKeys() {
		if key.Revoked {
			fmt.Fprintln(&text, key.Node, key.Key)
		}
	}
	return text.String()
}

// lacksMilestone reports whether the state has a milestone that this process has not saved.
func (s *snapshots) lacksMilestone(state *fsm.State) bool {
	return s.isCaughtUp() && milestonesOf(state) != s.milestones
}

// removeSuperseded deletes the snapshot before the newest if that was an early one too. Otherwise
// a tenant's transfers could push all older snapshots out.
func (s *snapshots) removeSuperseded(all []string) ([]string, error) {
	previous := len(all) - 2
	if previous < 1 || s.savedAt(all[previous]).Sub(s.savedAt(all[previous-1])) >= s.Every {
		return all, nil
	}
	if err := os.Remove(all[previous]); err != nil {
		return nil, fmt.Errorf("remove a superseded snapshot: %w", err)
	}
	return slices.Delete(all, previous, previous+1), nil
}

// saveFinal saves and marks the last state of a deployment's only node. With other nodes, the state may still change.
func (s *snapshots) saveFinal() {
	state := s.state()
	if len(slices.Collect(state.Nodes())) != 1 || !s.isCaughtUp() {
		return
	}
	done := s.start(func() error {
		if err := s.keepState(state, time.Now(), true); err != nil {
			return err
		}
		return os.WriteFile(s.finalMark(), []byte(snapshotfile.FinalText(state)), 0o600)
	})
	select {
	case err := <-done:
		if err != nil {
			s.logger.Error("last snapshot not saved", "error", err)
		}
	case <-time.After(lastSave):
	}
}

func (s *snapshots) finalMark() string {
	return snapshotfile.FinalMark(s.Directory, s.about.Deployment, s.about.Node)
}

// removeFinalMark records that the state may change again.
func (s *snapshots) removeFinalMark() error {
	if _, err := os.Lstat(s.finalMark()); err != nil {
		return nil //nolint:nilerr // the check of the directory explains any other error
	}
	if err := os.Remove(s.finalMark()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the mark of the last stop: %w", err)
	}
	return nil
}
