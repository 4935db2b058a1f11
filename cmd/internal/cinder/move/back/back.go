// Package back turns what users did in Lockstep into SQL for the database of the Cinder that it
// replaced, and names what Cinder cannot hold.
//
// It converts a dump as an import would, renders those records and today's as rows, and writes the
// difference. So a row that never became a record is not touched, nor is a column that is as it was.
package back

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Deployment is one state of Lockstep.
type Deployment struct {
	Records []fsm.Record // as [fsm.State.Records] yields them, but unsealed
	// Connections has the connection_info of attachments by id, as JSON. It is nil for a plan,
	// which asks no driver.
	Connections map[string]string
	Cloud       string    // that was imported
	Digest      string    // of the records as they were imported
	ImportedAt  time.Time // when the dump of that import was made
	Now         time.Time
}

// Changes is what Cinder's database lacks.
type Changes struct {
	Tables []Table // by name, if they change
	Losses []Loss

	Retained int // deleted volumes that go to [RetainedProject]

	transaction transaction
}

// Table counts the rows that change in one table.
type Table struct {
	Name    string `json:"name"`
	Added   int    `json:"added"`
	Updated int    `json:"updated"`
	Deleted int    `json:"deleted"`
}

// Blocked reports whether there is a loss that the operator has not accepted.
func (c *Changes) Blocked() bool {
	return slices.ContainsFunc(c.Losses, func(l Loss) bool { return !l.Dropped })
}

// WriteSQL writes one transaction, which may hold secrets. It fails if the changes are blocked.
func (c *Changes) WriteSQL(w io.Writer) error {
	if c.Blocked() {
		return errors.New("the deployment has something that Cinder cannot hold: see `lockstep export --dry-run`")
	}
	return c.transaction.write(w)
}

// Compare reads a dump twice, and returns what turns its database into the deployment. The names
// in drop are among [Droppable]. It refuses the dump of another cloud than the imported one.
func Compare(file io.ReadSeeker, d Deployment, drop []string) (*Changes, error) {
	for _, name := range drop {
		if !slices.Contains(Droppable(), name) {
			return nil, fmt.Errorf("cannot drop %q: choose among %s", name, strings.Join(Droppable(), ", "))
		}
	}

	var retained int
	d.Records, retained = reassignRetained(d.Records)
	cloud, db, err := read(file, d)
	switch {
	case err != nil:
		return nil, err
	case d.Cloud == "":
		return nil, errors.New("this deployment was not migrated from Cinder: hand its volumes over with `cinder unmanage`")
	case cloud.ID != d.Cloud: //mutant:export-empties-another-cloud
		return nil, errors.New("the dump is of another Cinder than the one that was migrated: make it with that one's cinder.conf")
	case fsm.TimeOf(db.At) < fsm.TimeOf(d.ImportedAt):
		return nil, errors.New("the dump is older than the one that was imported: make a new one")
	}

	// If the dump no longer converts to what was imported, Cinder has changed it since.
	e := &editor{db: db, sql: dialectOf(db.Dialect), now: fsm.TimeOf(d.Now), losses: losses{}, tables: map[string]*Table{}}
	imported := spareBackups(cloud.Records, d)
	after := currentSide(db, d.Records)
	if fsm.TallyOf(imported).Digest.String() != d.Digest {
		imported = e.spareNewer(imported, d)
		e.losses.inspectDeleted(after, fsm.TimeOf(d.ImportedAt))
	}

	// Collect the statements that turn the imported records into today's, and what Cinder cannot hold.
	before := importedSide(db, imported)
	e.connect(before, after, d.Connections)
	e.losses.inspect(before, after)
	e.changeRecords(before, after)
	e.removeFailedAttachments(before, after)
	e.changeUsage(before, after)

	c := &Changes{
		Losses:      append(stillUp(cloud.Plan), e.losses.list(drop)...),
		Retained:    retained,
		transaction: transaction{e.sql, db.At, e.sql.conditions(db), e.statements},
	}
	for _, name := range slices.Sorted(maps.Keys(e.tables)) {
		c.Tables = append(c.Tables, *e.tables[name])
	}
	return c, nil
}

// convertAsImported converts the dump by the rules of each release, until the records have the digest of the import.
// If Cinder has changed its database since, no rules match. The result of the last ones is then used, because it
// makes the fewest rows look deleted.
func convertAsImported(file io.ReadSeeker, d Deployment) (cloud *convert.Cloud, err error) {
	for _, rules := range []convert.Rules{{}, {Before050: true}, {Before050: true, OnlyHeld: true}, {OnlyHeld: true}} {
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return nil, fmt.Errorf("read the dump again: %w", err)
		}
		cloud, err = convert.Reread(file, d.Records, rules)
		if err != nil {
			return cloud, err
		}

		imported := spareBackups(slices.Clone(cloud.Records), d)
		if fsm.TallyOf(imported).Digest.String() == d.Digest {
			break
		}
	}
	return cloud, nil
}

func read(file io.ReadSeeker, d Deployment) (*convert.Cloud, *database, error) {
	cloud, err := convertAsImported(file, d)
	if err != nil {
		return nil, nil, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, nil, fmt.Errorf("read the dump again: %w", err)
	}
	db, err := readDatabase(file)
	return cloud, db, err
}

// spareNewer notes that Cinder has changed its database since the import, and leaves out the records that it has
// created. Lockstep lacks those records, but no user has deleted them.
func (e *editor) spareNewer(records []fsm.Record, d Deployment) []fsm.Record {
	since := d.ImportedAt.Truncate(time.Second)
	known := map[fsm.RecordKey]bool{}
	for _, r := range d.Records {
		known[r.Key()] = true
	}

	var older []fsm.Record
	for _, r := range records {
		key := r.Key()
		stored := e.db.find(tableOf(key.Kind), key.ID)
		created := !stored.Time("created_at").Before(since)
		if created || !stored.Time("updated_at").Before(since) {
			e.losses.add(lostChanges, describe(key))
		}
		if !created || known[key] { //mutant:export-deletes-what-cinder-made
			older = append(older, r)
		}
	}

	if e.losses[lostChanges] == nil {
		e.losses.add(lostChanges, "a deletion, a quota or a setting")
	}
	return older
}

// changeRecords writes parents first, as foreign keys demand. Deleted rows are only marked, so their order is free.
func (e *editor) changeRecords(before, after *side) {
	// QoS specs come first, because in Cinder a volume type refers to its QoS spec.
	kinds := slices.DeleteFunc(fsm.RecordKinds(), func(k fsm.RecordKind) bool { return k == fsm.RecordQoS })
	kinds = slices.Insert(kinds, 0, fsm.RecordQoS)

	for _, kind := range kinds {
		if kind == fsm.RecordInitiator {
			e.change("an initiator", before.initiatorRows(losses{}), after.initiatorRows(e.losses))
			continue
		}

		// Compare each record that either side has.
		ids := slices.AppendSeq(slices.Collect(maps.Keys(before.records[kind])), maps.Keys(after.records[kind]))
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) {
			was := before.rows(before.records[kind][id])
			if kind == fsm.RecordBackend {
				was = nil // a service is never deleted, and each is brought to the backend's site
			}
			e.change(describe(fsm.RecordKey{Kind: kind, ID: id}), was, after.rows(after.records[kind][id]))
		}
	}
}

func describe(key fsm.RecordKey) string {
	return strings.ReplaceAll(string(key.Kind), "_", " ") + " " + key.ID
}
