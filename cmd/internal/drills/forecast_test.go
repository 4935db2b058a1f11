package drills_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestForecastWarnsOfAnUnaskedNovaAndOfStepsThatCannotStart(t *testing.T) {
	t.Parallel()
	for _, format := range []uint8{3, fsm.Format} {
		inWorldOf(t, format, 1, func(w *world) {
			warned := func() string {
				r := w.drill(fsm.DrillOptions{})
				return strings.Join(r.Drill.Warnings, "; ") + r.Steps[1].Message
			}
			if got := warned(); got != "" {
				w.Errorf("without servers and steps: %q", got)
			}
			w.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v0", Instance: "db"}},
				fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence, Missing: true}, {Name: "dns", Kind: fsm.StepAfter}}}})
			got := warned()
			if !strings.HasPrefix(got, "Nova could not be asked about 1 server") || !strings.Contains(got, "fence step power cannot start on n1") || strings.Contains(got, "dns") {
				w.Errorf("format %d: got %q", format, got)
			}
		})
	}
}
