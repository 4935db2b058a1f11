package backup_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const otherID = "0a0a0a0a-1111-4111-8111-111111111111"

func (c *cloud) export(id string) (record obj) {
	c.t.Helper()
	url := c.admin.Do(get, all+"/"+id+"/export_record", nil).At(c.t, "backup-record", "backup_url")
	if err := json.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(fmt.Sprint(url)))).Decode(&record); err != nil {
		c.t.Fatal(err)
	}
	return record
}

// importURL sends a text as it is, and bytes in base64.
func importURL(by *apitest.Client, url any) apitest.Answer {
	return by.Do(post, all+"/import_record", obj{"backup-record": obj{"backup_service": "cinder.backup.drivers.posix.PosixBackupDriver", "backup_url": url}})
}

// importWith imports the record of alice's backup under another id, with one field changed.
func (c *cloud) importWith(by *apitest.Client, field string, value any) apitest.Answer {
	record := c.export(c.backup)
	record["id"] = otherID
	record[field] = value
	text, _ := json.Marshal(record)
	return importURL(by, text)
}

// Cinder 21 has encoded the record in testdata.
func TestARecordOfCinderIsExportedAsItCame(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	var want obj
	apitest.Load(t, "testdata/record.json", &want)
	text, _ := json.Marshal(want)
	apitest.WantStatus(t, importURL(c.admin, text), http.StatusCreated)
	c.n.Work(t)
	got := c.export(otherID)
	for _, own := range []string{"user_id", "host", "created_at", "updated_at", "driver_info"} {
		want[own] = got[own]
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("\n got %v\nwant %v", got, want)
	}
	if b, _ := c.n.Known().VolumeBackup(otherID); b.ProjectID != apitest.Project {
		t.Errorf("got the project %q, want that of the caller", b.ProjectID)
	}
}

func TestARecordFindsItsStoreAmongSeveralOfOneKind(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	own := c.n.Known().BackupStores()[0]
	for cl := range c.n.Known().Clusters() {
		c.n.Report(t, cl.Name, fsm.Abilities{Blocks: true, Stores: []fsm.BackupStore{{Name: "other", Service: own.Service}, own}})
	}
	apitest.WantStatus(t, c.importWith(c.admin, "id", otherID), http.StatusCreated)
	if b, _ := c.n.Known().VolumeBackup(otherID); b.Store != own.Name {
		t.Errorf("got the store %q, want %q", b.Store, own.Name)
	}
}

func TestAClientThatKnowsNoBackupsCannotMoveOut(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"an earlier release", c.admin.Do(http.MethodPost, "/v1/move/records", nil), 400, "would leave them out"},
		{"this one", c.admin.Do(http.MethodPost, "/v1/move/records?backups=true", nil), 200, ""},
	})
}

func TestAForgedRecordIsRefusedWithTheCause(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	apitest.WantAnswers(t, []apitest.Answered{
		{"no base64", importURL(c.admin, "?"), 400, "decode backup record"},
		{"no object", importURL(c.admin, []byte("[]")), 400, "parse backup record"},
		{"no id", c.importWith(c.admin, "id", nil), 400, "missing an id"},
		{"a taken id", c.importWith(c.admin, "id", c.backup), 400, "already exists"},
		{"another spelling", c.importWith(c.admin, "id", strings.ToUpper(otherID)), 400, "must be a UUID"},
		{"a path", c.importWith(c.admin, "volume_id", ".."), 400, "volume_id"},
		{"a negative size", c.importWith(c.admin, "size", -1), 400, "size"},
		{"a huge size", c.importWith(c.admin, "size", 1e12), 400, "size"},
		{"a long name", c.importWith(c.admin, "display_name", strings.Repeat("x", 256)), 400, "255"},
		{"a path as key", c.importWith(c.admin, "encryption_key_id", ".."), 400, "encryption_key_id"},
		{"its own parent", c.importWith(c.admin, "parent_id", otherID), 400, "import that first"},
		{"another's data", c.importWith(c.bob, "project_id", "theirs"), 400, "another project"},
		{"another's account", c.importWith(c.alice, "project_id", "theirs"), 400, "another project"},
		{"her own", c.importWith(c.alice, "project_id", "ours"), 201, otherID},
	})
}

func TestAUserImportsOnlyARecordWhoseKeySheCanRead(t *testing.T) {
	t.Parallel()
	withVault := func(cfg *api.Config) { cfg.Barbican = alicesVault{} }
	c := newCloud(t, withVault)
	other := newCloud(t, withVault)
	apitest.WantAnswers(t, []apitest.Answered{
		{"another's key", c.importWith(c.alice, "encryption_key_id", otherID), 400, "Barbican answered 403"},
		{"her key", c.importWith(c.alice, "encryption_key_id", alicesKey), 201, otherID},
		{"an administrator", other.importWith(other.admin, "encryption_key_id", alicesKey), 201, otherID},
	})
}
