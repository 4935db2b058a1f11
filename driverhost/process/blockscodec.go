package process

import (
	"bytes"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// dataHead returns what precedes the data in a message.
func dataHead(of proto.Message, length int) []byte {
	field := of.ProtoReflect().Descriptor().Fields().ByName("data").Number()
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(length))
}

// serverCodec keeps the data of reads and writes in buffers of gRPC's pool, and saves a copy of each. A driver's
// heap is so small that it would otherwise collect its garbage after almost every call.
type serverCodec struct{ encoding.CodecV2 }

func reusingBuffers() grpc.ServerOption {
	return grpc.ForceServerCodecV2(serverCodec{encoding.GetCodecV2(grpcproto.Name)})
}

// Marshal implements [encoding.CodecV2].
func (c serverCodec) Marshal(response any) (mem.BufferSlice, error) {
	out, ok := response.(*driverpb.ReadBlocksResponse)
	if !ok || out.GetFailure() != nil || len(out.GetData()) == 0 {
		return c.CodecV2.Marshal(response)
	}
	return mem.BufferSlice{mem.SliceBuffer(dataHead(out, len(out.GetData()))), mem.NewBuffer(&out.Data, mem.DefaultBufferPool())}, nil
}

// Unmarshal implements [encoding.CodecV2].
func (c serverCodec) Unmarshal(message mem.BufferSlice, request any) error {
	if req, ok := request.(*driverpb.BlocksRequest); ok && takeWrite(message, req) {
		return nil
	}
	return c.CodecV2.Unmarshal(message, request)
}

// maxWriteHead is how far into a request its data are looked for, in bytes.
const maxWriteHead = 1 << 10

// takeWrite decodes a request and returns true, if it ends with data of its range's length.
func takeWrite(message mem.BufferSlice, req *driverpb.BlocksRequest) bool {
	head := make([]byte, maxWriteHead)
	if message.CopyTo(head) < len(head) {
		return false
	}

	// Decode the fields that precede the data.
	fields := 0
	for { // the field that does not end within the head must be the data
		_, _, size := protowire.ConsumeField(head[fields:])
		if size < 0 {
			break
		}
		fields += size
	}
	if proto.Unmarshal(head[:fields], req) != nil {
		return false
	}

	length := int(req.GetLength())
	want := dataHead(req, length)
	if !bytes.HasPrefix(head[fields:], want) || message.Len() != fields+len(want)+length {
		return false
	}

	// Copy the data into a buffer of gRPC's pool.
	reader := message.Reader()
	defer func() { _ = reader.Close() }()
	req.Data = *mem.DefaultBufferPool().Get(length)
	_, err := reader.Discard(fields + len(want))
	if err == nil {
		_, err = io.ReadFull(reader, req.Data)
	}
	return err == nil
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
	want := dataHead(new(driverpb.ReadBlocksResponse), len(c.into))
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
