package ui

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestEveryPageOfVolumesShowsEveryCondition(t *testing.T) {
	t.Parallel()
	h, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	for _, known := range fsm.AllConditions() {
		v := client.VolumeProtection{ID: "v1", Verdict: client.Protected, Conditions: []client.Condition{{Code: string(known.Condition), Cluster: "c"}}}
		disk := client.DiskReport{VolumeProtection: v}
		phrase := explain.ConditionPhrase(known.Condition)
		name := strings.ReplaceAll(string(known.Condition), "_", " ")

		for page, tc := range map[string]struct {
			sheet sheet
			want  string
		}{
			"volume":   {volumeSheet(client.VolumeReport{DiskReport: disk}, section{}), phrase},
			"instance": {instanceSheet(client.InstanceReport{Disks: []client.DiskReport{disk}}, section{}), phrase},
			"volumes":  {sheet{Body: volumeTableOf(filter{}, client.VolumeProtections{Volumes: []client.VolumeProtection{v}, TotalVolumes: 1})}, name},
		} {
			var text strings.Builder
			parsed, err := h.pages[page]()
			if err == nil {
				err = parsed.ExecuteTemplate(&text, "page", tc.sheet)
			}
			if err != nil || !strings.Contains(text.String(), tc.want) {
				t.Errorf("the page %s lacks %q: %v", page, tc.want, err)
			}
		}
	}
}
