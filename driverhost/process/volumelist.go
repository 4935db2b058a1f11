package process

import (
	"bytes"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// pieceSize is the size, in bytes, at which a piece of an encoded list is full.
const pieceSize = 256 << 10

// volumeList is a codec that adds the field "volumes" to a request. A message for each volume would
// take three times the memory of the encoded form. That form is in pieces, which gRPC sends as they
// are. Go cannot interrupt a copy of the whole, so a collection would stop the node until its end.
type volumeList struct {
	encoding.CodecV2

	pieces mem.BufferSlice
}

// withVolumes returns the option that makes a call send volumes as a part of req.
func withVolumes(req proto.Message, volumes []driverhost.Volume) (grpc.CallOption, error) {
	field := req.ProtoReflect().Descriptor().Fields().ByName("volumes").Number()
	list := volumeList{CodecV2: encoding.GetCodecV2(grpcproto.Name)}
	var wire driverpb.Volume
	var one, piece []byte
	for i, v := range volumes {
		fillVolume(&wire, v)
		var err error
		if one, err = (proto.MarshalOptions{}).MarshalAppend(one[:0], &wire); err != nil {
			return nil, fmt.Errorf("encode volume %s: %w", v.ID, err)
		}
		piece = protowire.AppendBytes(protowire.AppendTag(piece, field, protowire.BytesType), one)
		if len(piece) >= pieceSize || i == len(volumes)-1 {
			list.pieces, piece = append(list.pieces, mem.SliceBuffer(bytes.Clone(piece))), piece[:0]
		}
	}
	return grpc.ForceCodecV2(list), nil
}

// Marshal implements [encoding.CodecV2]. The fields of a message may come in any order.
func (l volumeList) Marshal(req any) (mem.BufferSlice, error) {
	rest, err := l.CodecV2.Marshal(req)
	return append(rest, l.pieces...), err
}

// Name implements [encoding.CodecV2]. Without a name, the content type is that of all other calls.
func (volumeList) Name() string { return "" }
