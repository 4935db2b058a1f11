package disk

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// guardedLog reports every failed write of the log, which ends the process.
//
// After a failed write, raft-wal may accept no further entry. After a failed truncation, its
// memory may differ from its files. After a failed fsync, the content of the disk is
// unknown. Only reopening the log shows what the disk really holds. The node never
// acknowledges an entry that it could not write.
type guardedLog struct {
	raft.LogStore
	path   string
	failed func(error)
	mark   *tailMark
}

// StoreLog implements [raft.LogStore].
func (g *guardedLog) StoreLog(entry *raft.Log) error { return g.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements [raft.LogStore].
func (g *guardedLog) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		entry.Extensions = entryChecksum(entry)
	}
	err := g.report("write", g.LogStore.StoreLogs(entries))
	if err == nil && len(entries) > 0 {
		g.mark.advance(entries[len(entries)-1].Index)
	}
	return err
}

// GetLog implements [raft.LogStore].
func (g *guardedLog) GetLog(index uint64, entry *raft.Log) error {
	if err := g.LogStore.GetLog(index, entry); err != nil {
		return err
	}
	if err := verifyChecksum(entry); err != nil {
		return fmt.Errorf("entry %d of %s: %w", index, g.path, err)
	}
	return nil
}

// DeleteRange implements [raft.LogStore].
func (g *guardedLog) DeleteRange(first, last uint64) error {
	end, err := g.LastIndex()
	if err == nil && last >= end && first > 0 { //mutant:mark-lowered-after-the-truncation
		err = g.mark.lower(first - 1) // before: a mark that is too low does no harm
	}
	if err == nil {
		err = g.LogStore.DeleteRange(first, last)
	}
	return g.report("truncate", err)
}

func (g *guardedLog) report(what string, err error) error {
	if errors.Is(err, types.ErrSealed) {
		err = fmt.Errorf("no space for the next segment: %w", err)
	}
	if err != nil {
		err = fmt.Errorf("%s log %s: %w", what, g.path, err)
		g.failed(err)
	}
	return err
}

// guardedStable reports every term or vote that it cannot save. The failed call then
// never returns, because Raft would panic. The process is about to exit.
type guardedStable struct {
	raft.StableStore
	path   string
	failed func(error)
}

// Set implements [raft.StableStore].
func (g *guardedStable) Set(key, value []byte) error {
	return g.report(key, g.StableStore.Set(key, value))
}

// SetUint64 implements [raft.StableStore].
func (g *guardedStable) SetUint64(key []byte, value uint64) error {
	return g.report(key, g.StableStore.SetUint64(key, value))
}

func (g *guardedStable) report(key []byte, err error) error {
	if err == nil {
		return nil
	}
	g.failed(fmt.Errorf("write %s to %s: %w", key, g.path, err))
	select {}
}
