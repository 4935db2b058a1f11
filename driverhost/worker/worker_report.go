package worker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// reportTimeout bounds one attempt to commit a report. After that, the worker checks the
// state again.
const reportTimeout = 30 * time.Second

// report commits a report. It uses the worker's context, because the commit itself ends
// the task's context. A stale report is not an error: the state then shows which task is
// due instead.
func (m *member) report(ctx context.Context, cmd fsm.Command) error {
	attempt, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_, err := m.cfg.Proposer.Propose(attempt, "", cmd)
	if errors.Is(err, fsm.ErrStale) {
		m.logger.Debug("report superseded", "error", err)
		return nil
	}
	return err
}

// reportList commits a report with a list. If that is too large for one log entry, it splits it.
func reportList[T any](ctx context.Context, m *member, list []T, report func([]T) fsm.Command) error {
	err := m.report(ctx, report(list))
	if err == nil {
		driverhost.ReportProgress(ctx) // the number of reports grows with the volumes
		return nil
	}
	half := len(list) / 2
	if half == 0 || !errors.Is(err, fsm.ErrTooLarge) {
		return err
	}
	if err := reportList(ctx, m, list[:half], report); err != nil {
		return err
	}
	return reportList(ctx, m, list[half:], report)
}

// reportChunks commits a list of any length, in reports that each take a part.
func reportChunks[T any](ctx context.Context, m *member, list []T, report func([]T) fsm.Command) error {
	for chunk := range slices.Chunk(list, stageChunk) {
		if err := reportList(ctx, m, chunk, report); err != nil {
			return err
		}
	}
	return nil
}

// supports reports whether the finalized log format has a command, with the fields that are set.
func (m *member) supports(cmd fsm.Command) (ok bool) {
	m.state.View(func(s *fsm.State) { ok = s.Supports(cmd) == nil })
	return ok
}

// maxText bounds a driver's text in a log entry, in bytes.
const maxText = 1000

// sanitizeText prepares a driver's text for a log entry, which needs valid UTF-8 of limited
// length; file names, for example, may be invalid. It joins lines into one, because a
// table shows the text in a cell.
func sanitizeText(words string) string {
	words = strings.ToValidUTF8(strings.ReplaceAll(words, "\n", "; "), string(utf8.RuneError))
	if len(words) <= maxText {
		return words
	}
	return strings.ToValidUTF8(words[:maxText], "") + "..."
}

// sanitizeLabel prepares a short text of a driver for the log, which takes up to 255 characters.
func sanitizeLabel(text string) string {
	const longest = 255 // bytes, so certainly no more characters
	return strings.ToValidUTF8(text[:min(len(text), longest)], "")
}
