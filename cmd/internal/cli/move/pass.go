package move

import (
	"context"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

// batchBytes bounds the records of one request. A request body and a Raft log entry hold 1 MiB, and the records
// grow by Base64 and by the encryption of their secrets.
const batchBytes = 256 << 10

// pass makes the records of a deployment equal those of a dump.
type pass struct {
	*deployment

	records []fsm.Record
	source  client.MoveSource
	replace bool
	summary summary
}

func newPass(d *deployment, l *loaded, flags importFlags) *pass {
	return &pass{
		deployment: d, records: l.Records, replace: flags.replace, summary: newSummary(l.Records),
		source: client.MoveSource{Cloud: l.ID, At: fsm.TimeOf(l.At).Time()},
	}
}

// change is a record that differs.
type change struct {
	key    client.RecordKey
	record *fsm.Record // nil if the dump lacks it
	known  bool        // the deployment has the key
}

// run sends what differs. After an error it can run again.
func (p *pass) run(ctx context.Context) error {
	m, err := p.Move(ctx)
	if err != nil {
		return err
	}
	if err := p.refusal(m); err != nil {
		return err
	}

	p.summary.Phase = m.Phase
	if !p.isSourceOf(m) {
		// Send an empty batch to record this dump as the source. The Raft log then refuses a pass with an older
		// dump, which would invalidate the comparison.
		if _, err := p.sendBatch(ctx, nil); err != nil {
			return err
		}
	}

	changes, err := p.compare(ctx)
	if err != nil {
		return err
	}

	progress := newProgress(p.app.Err)
	sent := bar{label: "Sending records", total: uint64(len(changes))}
	for sent.done < sent.total {
		n, err := p.sendBatch(ctx, changes[sent.done:])
		if err != nil {
			return err
		}
		sent.done += uint64(n)
		progress.update(sent)
	}
	progress.end(sent)
	return nil
}

// isSourceOf reports whether the deployment's last import came from this dump.
func (p *pass) isSourceOf(m client.Move) bool {
	return m.Source.Cloud == p.source.Cloud && m.Source.At.Equal(p.source.At)
}

// refusal returns why the Raft log would refuse this dump, with advice for the command line, or nil.
func (p *pass) refusal(m client.Move) error {
	const remedy = "start a new deployment with await_import: true, which 'lockstep config import --move-in' writes"
	name := p.status.Deployment
	awaitsImport := m.Phase == client.MoveImporting || m.Phase == client.MoveChecking
	switch {
	case !awaitsImport && m.Imported:
		return refused("deployment %s is already in service, so no dump may change its records: to migrate again, %s", name, remedy)
	case !awaitsImport && p.status.Services == 0:
		return refused("deployment %s has no member yet: repeat this when 'lockstep status' shows the clusters", name)
	case !awaitsImport:
		return refused("deployment %s has served, so it takes no import: %s", name, remedy)
	case p.replace || m.Source.At.IsZero():
		return nil
	case m.Source.Cloud != p.source.Cloud:
		return refused("deployment %s has the records of another cloud, as of %s: check the file and --addr, or add --replace", name, term.Clock(m.Source.At))
	case p.source.At.Before(m.Source.At):
		return refused("this dump of %s is older than the imported one of %s: read Cinder again, or add --replace", term.Clock(p.source.At), term.Clock(m.Source.At))
	}
	return nil
}

// compare returns the records that differ. Deletions come first, so that a new record finds its name free.
func (p *pass) compare(ctx context.Context) ([]change, error) {
	indexOf := make(map[client.RecordKey]int, len(p.records))
	for i := range p.records {
		indexOf[keyOf(&p.records[i])] = i
	}

	// Go through the deployment's records. One that the dump lacks is deleted.
	var changes []change
	known := make([]bool, len(p.records))
	equal := make([]bool, len(p.records))
	progress := newProgress(p.app.Err)
	seen := bar{label: "Comparing records"}
	for stored, err := range p.RecordHashes(ctx) {
		if err != nil {
			return nil, err
		}
		if i, ok := indexOf[stored.RecordKey]; ok {
			known[i] = true
			equal[i] = p.records[i].Hash().String() == stored.Hash
		} else {
			changes = append(changes, change{key: stored.RecordKey, known: true})
		}
		seen.done++
		progress.update(seen)
	}
	progress.end(seen)

	// Add the dump's records that are new or have changed.
	for i := range p.records {
		if r := &p.records[i]; !equal[i] {
			changes = append(changes, change{key: keyOf(r), record: r, known: known[i]})
		}
	}
	return changes, nil
}

func keyOf(r *fsm.Record) client.RecordKey {
	key := r.Key()
	return client.RecordKey{Kind: string(key.Kind), ID: key.ID}
}

// sendBatch sends the first changes, as many as fit into one request, and returns their number.
func (p *pass) sendBatch(ctx context.Context, changes []change) (n int, err error) {
	batch := client.ImportBatch{Source: p.source, Replace: p.replace}
	var put []fsm.Record
	size := 0
	for _, c := range changes[:min(len(changes), fsm.MaxImportBatch)] {
		size += c.size()
		if size > batchBytes && n > 0 { // a single record is sent whatever its size
			break
		}

		n++
		if c.record == nil {
			batch.Drop = append(batch.Drop, c.key)
		} else {
			put = append(put, *c.record)
		}
	}

	if batch.Put, err = fsm.EncodeRecords(put); err != nil {
		return 0, err
	}
	if err := p.Import(ctx, batch); err != nil {
		return 0, err
	}

	p.replace = false // --replace must not override a dump that another user sends later
	p.summary.note(changes[:n])
	return n, nil
}

func (c change) size() int {
	if c.record == nil {
		return len(c.key.ID)
	}
	return c.record.Size()
}
