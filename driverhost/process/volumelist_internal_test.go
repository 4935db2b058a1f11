package process

import (
	"errors"
	"fmt"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

func TestLongListIsSentInPiecesAndCanBeSentAgain(t *testing.T) {
	t.Parallel()
	volumes := make([]driverhost.Volume, 20_000)
	for i := range volumes {
		volumes[i].ID = fmt.Sprintf("%036d", i)
	}
	req, want := &driverpb.FailoverRequest{Id: "f"}, &driverpb.FailoverRequest{Id: "f", Volumes: each(volumes, volumeToWire)}
	option, err := withVolumes(req, volumes)
	forced, ok := option.(grpc.ForceCodecV2CallOption)
	if err != nil || !ok {
		t.Fatalf("got %T, %v", option, err)
	}
	for range 2 {
		var got driverpb.FailoverRequest
		sent, err := forced.CodecV2.Marshal(req)
		if err := errors.Join(err, proto.Unmarshal(sent.Materialize(), &got)); err != nil || !proto.Equal(&got, want) {
			t.Fatalf("%d volumes have arrived: %v", len(got.GetVolumes()), err)
		}
		for _, piece := range sent {
			if piece.Len() > 2*pieceSize {
				t.Errorf("a piece has %d bytes", piece.Len())
			}
		}
		sent.Free()
	}
}
