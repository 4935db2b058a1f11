package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A twin is a test instance: a server that a drill boots from the copies of another server's volumes. Nova
// knows each copy as a volume with an id of its own. That id has no record outside the drill. So it
// appears in no list, quota, plan or driver call for volumes, and it ends with the drill.

// MaxTwins is how many servers a drill may boot.
const MaxTwins = 32

// Boot is the part of a drill that boots servers.
type Boot struct {
	Twins   []Twin        `cbor:"1,keyasint,omitempty" json:"twins,omitempty" items:"32"`
	Network string        `cbor:"2,keyasint,omitempty" json:"network,omitempty"` // id; empty: no network
	Expect  string        `cbor:"3,keyasint,omitempty" json:"expect,omitempty"`  // regular expression for each console
	Within  time.Duration `cbor:"4,keyasint,omitempty" json:"within,omitempty"`  // from the start of the step
}

// Twin is the twin of one server.
type Twin struct {
	Server string     `cbor:"1,keyasint,omitempty" json:"server,omitempty"` // id of the original
	Name   string     `cbor:"2,keyasint,omitempty" json:"name,omitempty"`   // of the original
	Flavor string     `cbor:"3,keyasint,omitempty" json:"flavor,omitempty"`
	Disks  []TwinDisk `cbor:"4,keyasint,omitempty" json:"disks,omitempty"` // the root first

	ID         string `cbor:"5,keyasint,omitempty" json:"id,omitempty"` // in Nova; see [ReserveTwin]
	Host       string `cbor:"6,keyasint,omitempty" json:"host,omitempty"`
	ReservedAt Time   `cbor:"7,keyasint,omitempty" json:"reserved_at,omitempty"`
	StartedAt  Time   `cbor:"8,keyasint,omitempty" json:"started_at,omitempty"` // Nova has shown it as active
	ReadyAt    Time   `cbor:"9,keyasint,omitempty" json:"ready_at,omitempty"`   // its console has matched
	Problem    string `cbor:"10,keyasint,omitempty" json:"problem,omitempty"`

	// Image has the properties of the original's image that shape its machine, such as the firmware.
	Image []Property `cbor:"11,keyasint,omitempty" json:"image,omitempty" since:"7"`
}

// TwinDisk is the copy of a volume, as one twin has it.
type TwinDisk struct {
	ID     string `cbor:"1,keyasint,omitempty" json:"id,omitempty"` // for Nova, of the volume and of its attachment
	Volume string `cbor:"2,keyasint,omitempty" json:"volume,omitempty"`
}

// Twins returns the twins of a drill, if it has any.
func (d *Drill) Twins() []Twin {
	if d == nil || d.Boot == nil {
		return nil
	}
	return d.Boot.Twins
}

// Passes reports whether a twin has shown all that was asked.
func (b *Boot) Passes(t Twin) bool {
	return t.Problem == "" && t.StartedAt != 0 && (b.Expect == "" || t.ReadyAt != 0)
}

func (b *Boot) check(s *State, cluster string) error {
	if b == nil {
		return nil
	}
	if !s.HasNova(cluster) {
		return refuseField(ErrConflict, DrillWithoutNova, "cluster", cluster)
	}
	return checkSpan("boot.timeout", b.Within, time.Second, DrillLasts)
}

// failedTwinsError returns an error that names the first failed twin, or nil if all have passed.
func (b *Boot) failedTwinsError() *Refusal {
	failed := slices.DeleteFunc(slices.Clone(b.Twins), b.Passes)
	if len(failed) == 0 {
		return nil
	}
	first := failed[0]
	return refuse(ErrConflict, DrillTwinsFailed, len(failed), cmp.Or(first.Name, first.Server), first.Problem)
}

// withTwinChanged returns a copy in which the twin of a server is changed.
func (b *Boot) withTwinChanged(server string, change func(*Twin)) *Boot {
	next := new(*b)
	next.Twins = slices.Clone(b.Twins)
	for i := range next.Twins {
		if next.Twins[i].Server == server {
			change(&next.Twins[i])
		}
	}
	return next
}

// TwinNews is what a member has seen of a twin. The log adds the time, so that it outlasts the member.
type TwinNews struct {
	Server  string `cbor:"1,keyasint,omitempty"` // id of the original
	Host    string `cbor:"2,keyasint,omitempty"`
	Started bool   `cbor:"3,keyasint,omitempty"`
	Ready   bool   `cbor:"4,keyasint,omitempty"`
	Problem string `cbor:"5,keyasint,omitempty"`
}

func (b *Boot) withNews(news TwinNews, m Meta) *Boot {
	return b.withTwinChanged(news.Server, func(t *Twin) {
		t.Host = cmp.Or(news.Host, t.Host)
		t.Problem = news.Problem
		if news.Started {
			t.StartedAt = cmp.Or(t.StartedAt, m.At)
		}
		if news.Ready {
			t.ReadyAt = cmp.Or(t.ReadyAt, m.At)
		}
	})
}

// TwinCopy is a [TwinDisk] with its twin and its drill.
type TwinCopy struct {
	TwinDisk

	Twin Twin
	Run  Run
}

// TwinCopy finds the disk of a twin by its id, until the drill has ended.
func (s *State) TwinCopy(id string) (TwinCopy, bool) {
	for r := range tree.Values(s.liveRuns) {
		for _, t := range r.Drill.Twins() {
			if i := slices.IndexFunc(t.Disks, func(d TwinDisk) bool { return d.ID == id }); i >= 0 {
				return TwinCopy{TwinDisk: t.Disks[i], Twin: t, Run: r}, true
			}
		}
	}
	return TwinCopy{}, false
}

// Closed returns an error if the copy does not exist yet, or is about to be removed.
func (c *TwinCopy) Closed() error {
	found, _ := c.Run.Drill.Finding(c.Volume)
	if !found.Copied || c.Run.Drill.Cut || c.Run.firstStep(StepClean).State != StepWaiting { //mutant:twin-begins-after-the-clean-up
		return refuseField(ErrConflict, TwinCopyClosed, "volume", c.Volume, c.Run.ID)
	}
	return nil
}

// IsTwin reports whether a server of Nova is the twin in a drill that has not ended.
func (s *State) IsTwin(server string) bool {
	for r := range tree.Values(s.liveRuns) {
		if server != "" && slices.ContainsFunc(r.Drill.Twins(), func(t Twin) bool { return t.ID == server }) {
			return true
		}
	}
	return false
}

// ReserveTwin gives the disks of a twin to a server. Nova asks for that before it creates the
// server. So the log knows every twin, and a second or a late request to Nova creates none.
// Repeating the command is harmless.
type ReserveTwin struct {
	Disk     string `cbor:"1,keyasint,omitempty"`
	Instance string `cbor:"2,keyasint,omitempty"`
}

func (c ReserveTwin) apply(s *State, m Meta) error {
	disk, ok := s.TwinCopy(c.Disk)
	if !ok {
		return refuseField(ErrNotFound, TwinCopyTaken, "volume", c.Disk)
	}
	if err := disk.Closed(); err != nil {
		return err
	}
	if c.Instance == "" || (disk.Twin.ID != "" && disk.Twin.ID != c.Instance) { //mutant:copy-for-a-second-server
		return refuseField(ErrConflict, TwinCopyTaken, "volume", c.Disk)
	}
	r := &disk.Run
	r.Drill = new(*r.Drill)
	r.Drill.Boot = r.Drill.Boot.withTwinChanged(disk.Twin.Server, func(t *Twin) {
		t.ID = c.Instance
		t.ReservedAt = cmp.Or(t.ReservedAt, m.At)
	})
	s.putRun(r, m)
	return nil
}
