// Package convert turns a dump of Cinder into the records of an import, and notes for the plan
// whatever it cannot carry. The records depend on the dump alone: dropping a blocker only accepts
// that its rows are not among them. docs/reference/import-plan.md lists the columns that it skips.
package convert

import (
	"encoding/base64"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Cloud is a Cinder in Lockstep's terms.
type Cloud struct {
	ID      string       // the same in each dump of one Cinder
	At      time.Time    // of the dump
	Records []fsm.Record // arranged, with their secrets in clear
	Plan    plan.Plan

	// Volumes has all but Cinder's temporary volumes, including those that Records lacks because of a blocker.
	Volumes []*fsm.Volume
	// Config is [dump.Header.Config].
	Config map[string]map[string]string
}

// Droppable returns the names of what an operator may leave behind, sorted.
func Droppable() []string {
	var names []string
	for _, f := range plan.Catalogue() {
		if f.Drop != "" {
			names = append(names, f.Drop)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Read converts a dump. It fails only if the file is not a complete dump: blockers are in the plan.
func Read(r io.Reader, drop []string) (*Cloud, error) { return newConverter().read(r, drop) }

// Rules select how an earlier release converted a dump. The zero value is today's conversion.
type Rules struct {
	// OnlyHeld leaves out the encrypted types and backups that the deployment lacks. Release 0.3.0 left
	// all of them behind, with their volumes, and no user has deleted them.
	OnlyHeld bool

	// Before050 lets the type decide whether a volume is replicated, and copies attachment rows as they are.
	Before050 bool
}

// Reread is like [Read] for a deployment that was migrated from Cinder, and holds these records. A backend with one
// of its volumes was migrated, however long Cinder had not heard from it.
func Reread(r io.Reader, held []fsm.Record, rules Rules) (*Cloud, error) {
	c := newConverter()
	c.rereads = true
	c.rules = rules
	for _, record := range held {
		c.held[record.Key().ID] = true
	}
	return c.read(r, nil)
}

func (c *converter) read(r io.Reader, drop []string) (*Cloud, error) {
	var err error
	if c.header, err = dump.Read(r, c.take); err != nil {
		return nil, err
	}
	c.convert()
	cloud := &Cloud{ID: c.identity(), At: c.header.At, Records: c.records, Plan: c.notes.Judge(drop)}
	cloud.Volumes = c.userVolumes
	cloud.Config = c.header.Config
	cloud.Plan.At, cloud.Plan.Release = c.header.At, c.header.Release
	cloud.Plan.Backends = append(cloud.Plan.Backends, c.moving...)
	for _, record := range c.records {
		cloud.Plan.Records[string(record.Key().Kind)]++
	}
	return cloud, nil
}

// converter decodes the large tables while they are read, and links all rows afterwards.
type converter struct {
	header dump.Header
	rows   map[string][]dump.Row     // of the small tables
	pairs  map[owner][]fsm.KeyValue  // metadata and specs
	images map[string][]fsm.Property // by volume or snapshot
	texts  map[string]string

	rereads   bool
	rules     Rules
	held      map[string]bool // ids of volumes, see Reread
	downAfter time.Duration   // Cinder's service_down_time

	volumes     map[string]*volume
	inOrder     []*volume // as in the dump, which spares most of the sorting
	snapshots   []snapshot
	attachments []*fsm.Attachment

	backends       map[string]*backend // by Cinder's name
	hosts          map[string]*backend // by the host of each service
	types          map[string]*fsm.VolumeType
	stays          map[string]bool // ids of the encrypted types that do not move
	groupTypes     map[string]*fsm.GroupType
	groups         map[string]*fsm.Group
	groupSnapshots map[string]bool

	userVolumes []*fsm.Volume
	records     []fsm.Record
	moving      []plan.Backend
	notes       plan.Notes
}

func newConverter() *converter {
	return &converter{
		rows: map[string][]dump.Row{}, pairs: map[owner][]fsm.KeyValue{}, images: map[string][]fsm.Property{}, texts: map[string]string{},
		volumes: map[string]*volume{}, backends: map[string]*backend{}, hosts: map[string]*backend{},
		types: map[string]*fsm.VolumeType{}, stays: map[string]bool{},
		groupTypes: map[string]*fsm.GroupType{}, groups: map[string]*fsm.Group{}, groupSnapshots: map[string]bool{},
		notes: plan.Notes{}, held: map[string]bool{},
	}
}

// convert makes the records, parents first, and has the state machine judge them.
func (c *converter) convert() {
	c.records = make([]fsm.Record, 0, len(c.volumes)+len(c.snapshots)+len(c.attachments))

	c.findBackends()
	c.addTypes()
	c.addQoS()
	c.addTypeSettings()
	c.addQuotas()
	c.addGroupTypes()

	c.addGroups()
	c.addGroupSnapshots()

	c.addVolumes()
	c.addSnapshots()
	c.addAttachments()
	c.addTransfers()
	c.addBackups()

	c.addBackends()
	c.addInitiators()
	c.noteHeader()

	*c = converter{ // frees the large tables
		header: c.header, rows: c.rows, userVolumes: c.userVolumes, records: c.records, moving: c.moving, notes: c.notes,
	}
	c.checkRecords()
}

// sealOverhead exceeds what a seal adds to a secret before it is encoded: key id, nonce and tag.
const sealOverhead = 64

// asSealed yields the records with secrets as long as they will be in the log, whose bounds count.
func (c *converter) asSealed(yield func(fsm.Record) bool) {
	for _, r := range c.records {
		r, _ = r.WithSecrets(func(secret string) (string, error) {
			return strings.Repeat("*", base64.StdEncoding.EncodedLen(len(secret)+sealOverhead)), nil
		})
		if !yield(r) {
			return
		}
	}
}

func (c *converter) add(r fsm.Record) { c.records = append(c.records, r) }

// identity returns an id that Cinder drew when it made its database. Operators may delete the
// default volume type, so the group type comes first.
func (c *converter) identity() string {
	for _, row := range slices.Concat(c.rows["group_types"], c.rows["volume_types"]) {
		if name := row.Text("name"); name == "default_cgsnapshot_type" || name == fsm.DefaultTypeName {
			return row.Text("id")
		}
	}
	return c.header.Database
}
