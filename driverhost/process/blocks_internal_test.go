package process

import (
	"bytes"
	"context"
	"math"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// answers is a driver whose answers about blocks are fixed.
type answers struct {
	driverpb.BlocksClient

	opened  *driverpb.OpenBlocksResponse
	extents []driverhost.Extent
	read    []byte // encoded
}

func (a answers) remote() *remote { return &remote{driver: services{BlocksClient: a}} }

func (a answers) OpenBlocks(context.Context, *driverpb.BlocksJob, ...grpc.CallOption) (*driverpb.OpenBlocksResponse, error) {
	return a.opened, nil
}

func (a answers) Extents(context.Context, *driverpb.BlocksRequest, ...grpc.CallOption) (*driverpb.ExtentsResponse, error) {
	return &driverpb.ExtentsResponse{Extents: each(a.extents, extentToWire)}, nil
}

func (a answers) ReadBlocks(_ context.Context, _ *driverpb.BlocksRequest, options ...grpc.CallOption) (*driverpb.ReadBlocksResponse, error) {
	codec, forced := options[0].(grpc.ForceCodecV2CallOption)
	out := &driverpb.ReadBlocksResponse{Failure: &driverpb.Failure{Message: "of an earlier try"}}
	if !forced {
		codec.CodecV2 = encoding.GetCodecV2("proto")
	}
	if err := codec.CodecV2.Unmarshal(mem.BufferSlice{mem.SliceBuffer(a.read[:1]), mem.SliceBuffer(a.read[1:])}, out); err != nil {
		return nil, err
	}
	return out, errorOf(out.GetFailure())
}

func TestJobsOfBlocksCrossTheWire(t *testing.T) {
	t.Parallel()
	for _, want := range []driverhost.BlocksJob{
		{Token: driverhost.Token{Epoch: 1, Claim: 2}, Job: "j", Volume: driverhost.Volume{ID: "v"}, Write: true},
		{Snapshot: &driverhost.Snapshot{ID: "s"}, Resume: true, Note: "n"},
		{Freeze: true},
		{Track: true, Since: "i"},
	} {
		if got := jobOf(jobToWire(want)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestWrongAnswersAboutBlocksAreRefused(t *testing.T) {
	t.Parallel()
	for opened, sound := range map[*driverpb.OpenBlocksResponse]bool{
		{Size: 1}: true, {Again: true}: true, {}: false, {Size: 1, Note: strings.Repeat("n", driverhost.MaxBlocksNote+1)}: false,
	} {
		if _, err := (answers{opened: opened}).remote().OpenBlocks(t.Context(), driverhost.BlocksJob{}); (err == nil) != sound {
			t.Errorf("size %d, note of %d bytes: %v", opened.GetSize(), len(opened.GetNote()), err)
		}
	}
	for e, sound := range map[[4]int64]bool{
		{10, 5, 15, 5}: true, {9, 5, 15, 5}: false, {10, 6, 15, 5}: false, {10, 5, 15, 6}: false,
		{15, 5, 10, 5}: false, {10, 0, 15, 5}: false, {10, 5, 15, math.MaxInt64}: false,
	} {
		a := answers{extents: []driverhost.Extent{{Offset: e[0], Length: e[1]}, {Offset: e[2], Length: e[3]}}}
		if _, err := a.remote().Extents(t.Context(), driverhost.BlocksRequest{Offset: 10, Length: 10}); (err == nil) != sound {
			t.Errorf("%v: %v", a.extents, err)
		}
	}
}

func TestAReadOfBlocksFillsItsBufferOrFails(t *testing.T) {
	t.Parallel()
	newer := &driverpb.ReadBlocksResponse{Data: []byte("data")}
	newer.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	asLong := &driverpb.ReadBlocksResponse{Failure: &driverpb.Failure{Message: "no"}}
	for answer, sound := range map[*driverpb.ReadBlocksResponse]bool{
		{Data: []byte("data")}: true, newer: true, {Data: []byte("dat")}: false, {Data: []byte("data!")}: false, asLong: false,
	} {
		encoded, err := proto.Marshal(answer)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 4)
		err = answers{read: encoded}.remote().ReadBlocks(t.Context(), driverhost.BlocksRequest{Length: 4}, got)
		if (err == nil) != sound || sound && string(got) != "data" {
			t.Errorf("%v: got %q, %v", answer, got, err)
		}
	}
}

// abc is a disk with these three bytes, whose XXH64 is sumOfABC.
type abc struct {
	driverhost.Driver
	driverhost.BlockDriver
}

const sumOfABC = 0x44bc2cf5ad770999

func (abc) ReadBlocks(_ context.Context, req driverhost.BlocksRequest, into []byte) error {
	_, err := strings.NewReader("abc").ReadAt(into, req.Offset)
	return err
}

func TestASumIsTheSameWhicheverSideComputesIt(t *testing.T) {
	t.Parallel()
	for heard, sound := range map[*driverpb.BlocksRequest]bool{
		{Length: 3, Sum: true}: true, {Length: 3}: true, {Length: 2}: false, {}: false, {Offset: 1, Length: 3, Sum: true}: false,
	} {
		answer, err := (&server{driver: abc{}}).ReadBlocks(t.Context(), heard)
		if err != nil || heard.GetSum() && answer.GetData() != nil {
			t.Fatalf("%v: the answer is %v, %v", heard, answer, err)
		}
		encoded, err := serverCodec{encoding.GetCodecV2("proto")}.Marshal(answer)
		if err != nil {
			t.Fatal(err)
		}
		withUnknownField := append(encoded.Materialize(), 15<<3, 1)
		got, err := answers{read: withUnknownField}.remote().SumBlocks(t.Context(), driverhost.BlocksRequest{Length: 3})
		if (err == nil) != sound || sound && got != sumOfABC {
			t.Errorf("%v: got %x, %v", heard, got, err)
		}
	}
}

func TestARequestForBlocksDecodesAsProtobufWould(t *testing.T) {
	t.Parallel()
	data := bytes.Repeat([]byte("abc"), 5000)
	write := func(job string, length int, data []byte) []byte {
		encoded, err := proto.Marshal(&driverpb.BlocksRequest{Call: &driverpb.Call{Id: 1}, Job: job, Offset: 7, Length: int64(length), Data: data})
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	usual := write("job", len(data), data)
	for name, tt := range map[string]struct {
		encoded []byte
		inPlace bool
	}{
		"usual":                 {usual, true},
		"small":                 {write("job", 3, data[:3]), false},
		"without data":          {write("job", len(data), nil), false},
		"another length":        {write("job", len(data)-1, data), false},
		"a negative length":     {write("job", -1, data), false},
		"a long name":           {write(string(data), len(data), data), false},
		"a field after it":      {append(bytes.Clone(usual), 15<<3, 1), false},
		"cut off":               {usual[:len(usual)-1], false},
		"a name that is broken": {bytes.Replace(usual, []byte("job"), []byte("\xffob"), 1), false},
	} {
		message := mem.BufferSlice{mem.SliceBuffer(tt.encoded[:5]), mem.SliceBuffer(tt.encoded[5:])}
		var got, want driverpb.BlocksRequest
		err, wantErr := serverCodec{encoding.GetCodecV2("proto")}.Unmarshal(message, &got), proto.Unmarshal(tt.encoded, &want)
		if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(&got, &want) {
			t.Errorf("%s: got %d bytes and %v, want %d and %v", name, len(got.GetData()), err, len(want.GetData()), wantErr)
		}
		if inPlace := takeWrite(message, &got); inPlace != tt.inPlace {
			t.Errorf("%s: decoded in place: %v", name, inPlace)
		}
	}
}
