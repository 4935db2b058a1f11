package process

import (
	"bytes"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// maxBlocksAnswer bounds the answer about a range, in bytes. An extent for each sector of a span fits.
const maxBlocksAnswer = 2 * driverhost.MaxBlocks

func jobToWire(req driverhost.BlocksJob) *driverpb.BlocksJob {
	wire := &driverpb.BlocksJob{
		Call: callWith(req.Token), Job: req.Job, Volume: volumeToWire(req.Volume), Draft: req.Draft,
		Write: req.Write, Freeze: req.Freeze, Resume: req.Resume, Track: req.Track, Since: req.Since, Note: req.Note,
	}
	if req.Snapshot != nil {
		wire.Snapshot = snapshotToWire(*req.Snapshot)
	}
	return wire
}

func jobOf(wire *driverpb.BlocksJob) driverhost.BlocksJob {
	req := driverhost.BlocksJob{
		Token: tokenIn(wire), Job: wire.GetJob(), Volume: volumeOf(wire.GetVolume()), Draft: wire.GetDraft(),
		Write: wire.GetWrite(), Freeze: wire.GetFreeze(), Resume: wire.GetResume(), Track: wire.GetTrack(), Since: wire.GetSince(), Note: wire.GetNote(),
	}
	if wire.Snapshot != nil {
		req.Snapshot = new(snapshotOf(wire.GetSnapshot()))
	}
	return req
}

func rangeToWire(req driverhost.BlocksRequest) *driverpb.BlocksRequest {
	return &driverpb.BlocksRequest{Call: callWith(req.Token), Job: req.Job, Offset: req.Offset, Length: req.Length}
}

func rangeOf(wire *driverpb.BlocksRequest) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Token: tokenIn(wire), Job: wire.GetJob(), Extent: driverhost.Extent{Offset: wire.GetOffset(), Length: wire.GetLength()}}
}

func extentToWire(e driverhost.Extent) *driverpb.Extent {
	return &driverpb.Extent{Offset: e.Offset, Length: e.Length}
}

func extentOf(e *driverpb.Extent) driverhost.Extent {
	return driverhost.Extent{Offset: e.GetOffset(), Length: e.GetLength()}
}

// readCodec decodes the data of a read straight into the caller's buffer. The usual codec would copy
// them twice more, and leave the agent as much garbage as the volume has bytes.
type readCodec struct {
	encoding.CodecV2

	into []byte
}

func readingInto(buffer []byte) grpc.CallOption {
	return grpc.ForceCodecV2(readCodec{encoding.GetCodecV2(grpcproto.Name), buffer})
}

// Unmarshal implements [encoding.CodecV2].
func (c readCodec) Unmarshal(message mem.BufferSlice, response any) error {
	out, ok := response.(*driverpb.ReadBlocksResponse)
	if ok && c.takeData(message, out.ProtoReflect().Descriptor().Fields().ByName("data").Number()) {
		*out = driverpb.ReadBlocksResponse{Data: c.into}
		return nil
	}
	err := c.CodecV2.Unmarshal(message, response)
	copy(c.into, out.GetData())
	return err
}

// takeData fills the buffer and returns true, if the message is just one field of the buffer's length.
func (c readCodec) takeData(message mem.BufferSlice, field protowire.Number) bool {
	want := protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(len(c.into)))
	if message.Len() != len(want)+len(c.into) {
		return false
	}
	reader, head := message.Reader(), make([]byte, len(want))
	defer func() { _ = reader.Close() }()
	if _, err := io.ReadFull(reader, head); err != nil || !bytes.Equal(head, want) {
		return false
	}
	_, err := io.ReadFull(reader, c.into)
	return err == nil
}

// Name implements [encoding.CodecV2]. Without a name, the content type is that of all other calls.
func (readCodec) Name() string { return "" }
