package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// JournalEntry is one line of a site's journal. Each line is written under the site's
// lock, so the lines are in the order in which the calls took effect.
type JournalEntry struct {
	Wall     time.Time `json:"wall"`               // time on the node's clock
	MonoNS   int64     `json:"mono_ns"`            // CLOCK_BOOTTIME of the node's machine, in ns
	Node     string    `json:"node"`               // node that made the call
	Host     string    `json:"host"`               // service that made the call: node@backend
	Epoch    uint64    `json:"epoch"`              // of the call's token
	Claim    uint64    `json:"claim"`              // of the call's token
	Call     string    `json:"call"`               // one of the Call constants
	Volume   string    `json:"volume,omitempty"`   // id
	Snapshot string    `json:"snapshot,omitempty"` // id
	Failover string    `json:"failover,omitempty"` // id
	Phase    string    `json:"phase,omitempty"`    // "start" or "end" of a promotion
	Promoted int       `json:"promoted,omitempty"` // number of volumes that this promotion moved
	Failed   int       `json:"failed,omitempty"`   // number of volumes that it could not promote
	Outcome  string    `json:"outcome"`            // "ok", "fenced", or what went wrong
	Torn     bool      `json:"-"`                  // a crash has cut this line short; no other field is set
}

// The values of JournalEntry.Call.
const (
	CallCreateVolume     = "create_volume"
	CallDeleteVolume     = "delete_volume"
	CallExtendVolume     = "extend_volume"
	CallCreateSnapshot   = "create_snapshot"
	CallDeleteSnapshot   = "delete_snapshot"
	CallManageVolume     = "manage_volume"
	CallUnmanageVolume   = "unmanage_volume"
	CallRetypeVolume     = "retype_volume"
	CallRevertVolume     = "revert_volume"
	CallWriteImage       = "write_image"
	CallManageSnapshot   = "manage_snapshot"
	CallUnmanageSnapshot = "unmanage_snapshot"
	CallSettleVolume     = "settle_volume"
	CallRecordOwner      = "record_owner"
	CallTakePoint        = "take_point"
	CallReturnToPoint    = "return_to_point"
	CallPrunePoints      = "prune_points"
	CallOpenBlocks       = "open_blocks"
	CallCloseBlocks      = "close_blocks"
	CallPublishBlocks    = "publish_blocks"
	CallFreeze           = "freeze"
	CallThaw             = "thaw"
	CallPromote          = "promote"
	CallDemote           = "demote"
	CallFence            = "fence"
)

// The fixed values of JournalEntry.Outcome. Any other value is the text of an error.
const (
	OutcomeOK     = "ok"
	OutcomeFenced = "fenced"
)

// The phases of a promotion. PhaseStart means that the target's token is raised, and
// PhaseEnd that the promotion has ended.
const (
	PhaseStart = "start"
	PhaseEnd   = "end"
)

func outcome(err error) string {
	const longest = 512
	switch {
	case err == nil:
		return OutcomeOK
	case errors.Is(err, driverhost.ErrFenced):
		return OutcomeFenced
	}
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), longest)], "")
}

// conclude writes a line with the outcome of a call, and returns err. The caller holds the site's lock.
func (s *site) conclude(e JournalEntry, err error) error {
	e.Outcome = outcome(err)
	return errors.Join(err, s.record(e))
}

// record appends one line with a single write, under the site's lock. It does not sync. A
// power loss may cost the last lines, but never changes their order.
func (s *site) record(e JournalEntry) error {
	now, err := driverhost.BootTime()
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	e.Wall, e.MonoNS = time.Now().UTC(), now.Nanoseconds()
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	if err := s.vital(func() error { return appendLine(s.file("journal"), line) }); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

func appendLine(path string, line []byte) error {
	f, err := openFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	line = append(line, '\n')
	if tornTail(f) {
		line = append([]byte{'\n'}, line...)
	}
	_, err = f.Write(line)
	return errors.Join(err, f.Close())
}

// tornTail reports whether a crash has cut the last line short. The next entry must then
// begin with a line break.
func tornTail(f *os.File) bool {
	fi, err := f.Stat()
	if err != nil || fi.Size() == 0 {
		return false
	}
	var last [1]byte
	_, err = f.ReadAt(last[:], fi.Size()-1)
	return err == nil && last[0] != '\n'
}

// ReadJournal reads the journal of a site. It omits an incomplete last line, and marks an
// incomplete line before others as torn.
func ReadJournal(path string) ([]JournalEntry, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(data) {
		if err := checkVersion(line); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return decodeJournal(data), nil
}

func decodeJournal(data []byte) []JournalEntry {
	var entries []JournalEntry
	for line := range bytes.Lines(data) {
		var e JournalEntry
		if err := json.Unmarshal(line, &e); err == nil {
			entries = append(entries, e)
		} else if bytes.HasSuffix(line, []byte{'\n'}) {
			entries = append(entries, JournalEntry{Torn: true})
		}
	}
	return entries
}

// entry returns the journal entry for a call of this driver.
func (d *Driver) entry(call string, token driverhost.Token) JournalEntry {
	return JournalEntry{Node: d.node, Host: d.host, Epoch: token.Epoch, Claim: token.Claim, Call: call}
}

func (d *Driver) volumeEntry(call string, token driverhost.Token, v driverhost.Volume) JournalEntry {
	e := d.entry(call, token)
	e.Volume = v.ID
	return e
}

func (d *Driver) snapshotEntry(call string, token driverhost.Token, sn driverhost.Snapshot) JournalEntry {
	e := d.volumeEntry(call, token, sn.Volume)
	e.Snapshot = sn.ID
	return e
}
