package evidence

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
)

// Evidence is everything that a run recorded. Times of type int64 are CLOCK_BOOTTIME in
// nanoseconds, as in the journals of the sites.
type Evidence struct {
	Run        Run
	Faults     []Fault
	Exits      []Exit
	Operations []history.Operation // times since Run.Start
	Stale      []StaleRead
	Data       []Access
	Rounds     []Round
	Tasks      []Task
	Asserted   []Violation // violations that were detected during the run
	Final      Final
	Journals   map[string][]file.JournalEntry // by site
	Logs       []Finding                      // suspicious lines in the logs of the nodes
}

// Run holds the parameters of a run.
type Run struct {
	Seed     int64         `json:"seed"`
	Duration time.Duration `json:"duration"` // duration of the random faults
	Slow     int           `json:"slow"`     // number of rounds that judge progress
	Nodes    int           `json:"nodes"`
	Kinds    []string      `json:"kinds"` // kinds of faults
	Cluster  string        `json:"cluster"`
	Start    int64         `json:"start"`
	Wall     time.Time     `json:"wall"` // wall clock at Start
	Grace    time.Duration `json:"grace"`
	Wind     time.Duration `json:"wind"` // lease plus kill: how long a member may work after it lost contact
	Ended    bool          `json:"ended"`
}

// Fault is one injected fault.
type Fault struct {
	Kind     string        `json:"kind"`
	Nodes    []int         `json:"nodes"`
	Begin    int64         `json:"begin"`
	End      int64         `json:"end"`
	Planned  time.Duration `json:"planned"` // scheduled start, since the start of the random faults
	Duration time.Duration `json:"duration"`
	Scenario string        `json:"scenario,omitempty"`
	Note     string        `json:"note,omitempty"`
	Demand   *Demand       `json:"demand,omitempty"` // nil if the agents must keep running
}

// StaleRead is a node's answer to a read of its own, possibly stale, state.
type StaleRead struct {
	Node  int    `json:"node"`
	Life  int    `json:"life"` // number of times that the node had been started
	Begin int64  `json:"begin"`
	End   int64  `json:"end"`
	Epoch uint64 `json:"epoch"`
	Site  string `json:"site"`
	Says  bool   `json:"says"` // the answer says how stale it is
}

// Access is one read or write of a host at the active site. It happens under the site's
// lock, so it never overlaps with the closing of the site.
type Access struct {
	Volume string `json:"volume"`
	Slot   int    `json:"slot"`
	Write  bool   `json:"write"`
	Seq    int64  `json:"seq"` // number of the write; 0: the slot was never written; Torn: the content is invalid
	Site   string `json:"site"`
	Epoch  uint64 `json:"epoch"` // epoch in the site's token
	Begin  int64  `json:"begin"`
	End    int64  `json:"end"`
	Failed string `json:"failed,omitempty"` // error; a failed write may have had an effect
}

// Torn is the Seq of a slot whose content no host has written.
const Torn = -1

// Round is a completed round of replication to a site, detected between two looks.
type Round struct {
	Site   string           `json:"site"`
	Source string           `json:"source"` // empty: the site was promoted and dropped its record
	Token  driverhost.Token `json:"token"`
	After  int64            `json:"after"` // time of the look before, which saw an earlier round
	By     int64            `json:"by"`
}

// Final is the state of the deployment after all faults were repaired.
type Final struct {
	Converged string            `json:"converged"` // empty if the deployment converged in time; otherwise what was missing
	Took      time.Duration     `json:"took"`
	Nodes     []NodeView        `json:"nodes"`
	Cluster   client.Cluster    `json:"cluster"`
	Failovers []client.Failover `json:"failovers"`
	Volumes   []client.Volume   `json:"volumes"`
	Snapshots []client.Snapshot `json:"snapshots"`
	Files     []File            `json:"files"` // files of the volumes at the active site
	Reopened  string            `json:"reopened,omitempty"`
}

// NodeView is the cluster as one node knows it.
type NodeView struct {
	Node  string `json:"node"`
	Ready string `json:"ready"` // why the node is not ready; empty if it is
	Epoch uint64 `json:"epoch"`
	Site  string `json:"site"`
}

// File is the file of a volume at the active site.
type File struct {
	Volume string `json:"volume"`
	Bytes  int64  `json:"bytes"` // negative if the file does not exist
}

// Finding is a line that a node's log must not contain.
type Finding struct {
	Node string `json:"node"`
	Line int    `json:"line"`
	Text string `json:"text"`
}

// Violation is a guarantee that did not hold.
type Violation struct {
	Check string `json:"check"`
	Says  string `json:"says"`
	Where string `json:"where"` // position in the evidence
}

// Now returns CLOCK_BOOTTIME in nanoseconds, or 0 if the machine does not have it.
func Now() int64 {
	var ts unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) != nil {
		return 0
	}
	return ts.Nano()
}

// parts returns the files of the evidence, except journals and logs.
func (e *Evidence) parts() map[string]any {
	return map[string]any{
		"run.json": &e.Run, "faults.json": &e.Faults, "operations.json": &e.Operations, "stale.json": &e.Stale,
		"data.json": &e.Data, "rounds.json": &e.Rounds, "asserted.json": &e.Asserted, "final.json": &e.Final,
		"exits.json": &e.Exits, "tasks.json": &e.Tasks,
	}
}

// Save writes the evidence to a directory, beside the sites and the nodes.
func (e *Evidence) Save(dir string) error {
	for name, part := range e.parts() {
		content, err := json.MarshalIndent(part, "", " ")
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), append(content, '\n'), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Load reads the evidence of a run from its directory, including the journals of the sites
// and suspicious lines in the logs.
func Load(dir string) (*Evidence, error) {
	e := &Evidence{}
	for name, part := range e.parts() {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(content, part); err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
		}
	}
	return e, errors.Join(e.LoadJournals(dir), e.LoadLogs(dir))
}

// LoadJournals reads the journals of the sites.
func (e *Evidence) LoadJournals(dir string) error {
	e.Journals = map[string][]file.JournalEntry{}
	sites, err := os.ReadDir(filepath.Join(dir, "sites"))
	if err != nil {
		return err
	}
	for _, site := range sites {
		entries, err := file.ReadJournal(filepath.Join(dir, "sites", site.Name(), "journal"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		e.Journals[site.Name()] = entries
	}
	return nil
}

// LoadLogs searches the logs of the nodes for signs of a crashed Go program.
func (e *Evidence) LoadLogs(dir string) error {
	e.Logs = nil
	nodes, err := os.ReadDir(filepath.Join(dir, "nodes"))
	if err != nil {
		return err
	}
	for _, node := range nodes {
		content, err := os.ReadFile(filepath.Join(dir, "nodes", node.Name(), "log"))
		if err != nil {
			return err
		}
		number := 0
		told := map[string]bool{} // report an agent that crashes at every start only once
		for line := range bytes.Lines(content) {
			number++
			if broken(line) && !told[string(line)] {
				told[string(line)] = true
				e.Logs = append(e.Logs, Finding{Node: node.Name(), Line: number, Text: string(bytes.TrimSpace(line))})
			}
		}
	}
	return nil
}

func broken(line []byte) bool {
	for _, mark := range []string{"panic: ", "fatal error: ", "WARNING: DATA RACE", "[signal SIG"} {
		if bytes.HasPrefix(line, []byte(mark)) || bytes.Contains(line, []byte(": "+mark)) {
			return true
		}
	}
	return false
}
