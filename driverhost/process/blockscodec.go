package process

import (
	"bytes"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// dataHead returns what precedes the data in the answer to a read that has succeeded.
func dataHead(length int) []byte {
	field := new(driverpb.ReadBlocksResponse).ProtoReflect().Descriptor().Fields().ByName("data").Number()
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(length))
}

// answerCodec sends the data of a read without a copy, and then returns them to gRPC's pool. A driver's heap is so
// small that it would otherwise collect its garbage after almost every read.
type answerCodec struct{ encoding.CodecV2 }

func answeringInPlace() grpc.ServerOption {
	return grpc.ForceServerCodecV2(answerCodec{encoding.GetCodecV2(grpcproto.Name)})
}

// Marshal implements [encoding.CodecV2].
func (c answerCodec) Marshal(response any) (mem.BufferSlice, error) {
	out, ok := response.(*driverpb.ReadBlocksResponse)
	if !ok || out.GetFailure() != nil || len(out.GetData()) == 0 {
		return c.CodecV2.Marshal(response)
	}
	return mem.BufferSlice{mem.SliceBuffer(dataHead(len(out.GetData()))), mem.NewBuffer(&out.Data, mem.DefaultBufferPool())}, nil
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
	if ok && c.takeData(message) {
		*out = driverpb.ReadBlocksResponse{Data: c.into}
		return nil
	}
	err := c.CodecV2.Unmarshal(message, response)
	copy(c.into, out.GetData())
	return err
}

// takeData fills the buffer and returns true, if the message is just data of the buffer's length.
func (c readCodec) takeData(message mem.BufferSlice) bool {
	want := dataHead(len(c.into))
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
