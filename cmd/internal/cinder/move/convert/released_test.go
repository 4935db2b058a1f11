package convert_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/convert"
)

// The reader of each release made its dump from a Cinder 21 that scripts/test/cinder/move/fill.py had filled.
func TestReleasedDumpMovesIn(t *testing.T) {
	for _, sample := range []struct{ release, volume, attachment string }{
		{"f03c42b8", "7adc797d-714a-49b6-a4d0-2a477058c763", "1080f1ad-5ebe-4ab5-9f37-631146012e4e"},
		{"6c7dd233", "c6767035-cab1-4a35-885c-2efa50becdef", "a4eb2907-612f-4c9f-9c50-fe7c7601dd1c"},
	} {
		t.Run(sample.release, func(t *testing.T) { importReleasedDump(t, sample.release, sample.volume, sample.attachment) })
	}
}

func importReleasedDump(t *testing.T, release, volumeID, attachmentID string) {
	t.Helper()
	file, err := os.ReadFile("testdata/" + release + "/cinder.dump")
	if err != nil {
		t.Fatal(err)
	}
	cloud, err := convert.Read(bytes.NewReader(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	for kind, count := range map[string]int{
		"attachment": 5, "backend": 1, "default_type": 2, "group": 1, "group_snapshot": 1, "group_type": 2, "qos": 2,
		"quota": 2, "snapshot": 3, "transfer": 1, "type_access": 1, "volume": 13, "volume_type": 6,
	} {
		same(t, "records of the kind "+kind, cloud.Plan.Records[kind], count)
	}
	s := moveIn(t, cloud)
	boot := found(s.Volume(volumeID))
	same(t, "volume", []string{boot.Name, boot.Description, boot.ProviderLocation}, []string{"boot", `Größe 日本 'quoted' \`, "lun disk-" + boot.ID})
	same(t, "attachment", found(s.Attachment(attachmentID)).VolumeID, boot.ID)
}
