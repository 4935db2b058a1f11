package instances_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// hangingNova takes requests for a server, and answers none.
type hangingNova struct{ instances.Compute }

func (hangingNova) Server(ctx context.Context, _ string) (instances.Server, error) {
	<-ctx.Done()
	return instances.Server{}, ctx.Err()
}

func TestANovaThatHangsLeavesAMoveTimeToReplaceItsAttachment(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("one")
		s.recoverFromLoss(nil)
		used := s.log.Applied().Attachments("one" + member)[0]
		added := fsm.Attachment{ID: "next", VolumeID: used.VolumeID, Instance: "one"}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // as long as one request
		defer cancel()

		if err := instances.CheckReplacement(ctx, hangingNova{}, s.log.Applied(), added); err != nil || ctx.Err() != nil {
			t.Fatalf("the check of the reservation gives %v, and its request %v", err, ctx.Err())
		}

		s.log.do(fsm.CreateAttachment{Attachment: added})
		if err := instances.CheckRelease(ctx, hangingNova{}, s.log.Applied(), used); err != nil || ctx.Err() != nil {
			t.Errorf("the check of the release gives %v, and its request %v", err, ctx.Err())
		}
	})
}

func TestAStrayRequestIsRefusedWhateverTheCaseOfItsID(t *testing.T) {
	atTwoSites(t, func(t *testing.T, s *twoSites) {
		s.add("one")
		s.recoverFromLoss(nil)
		added := fsm.Attachment{ID: "next", VolumeID: "one" + member, Instance: "ONE"}
		if err := instances.CheckReplacement(t.Context(), s, s.log.Applied(), added); !errors.Is(err, instances.ErrStrayRequest) {
			t.Errorf("got %v", err)
		}
	})
}
