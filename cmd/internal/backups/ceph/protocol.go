package ceph

import (
	"bufio"
	"encoding/gob"
	"io"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Subcommand is the argument that makes the RBD driver's program serve one call. Another protocol
// needs another name.
const Subcommand = "backup-store"

// Verb names a method of the store.
type Verb string

// The methods that need Ceph.
const (
	Save     Verb = "save"
	Restore  Verb = "restore"
	Measure  Verb = "measure" // answers with the size, in place of the metadata
	Describe Verb = "describe"
	Delete   Verb = "delete"
)

// The methods of [Documents]. They answer in place of the metadata.
const (
	ReadDocument   Verb = "read-document"
	WriteDocument  Verb = "write-document"
	RemoveDocument Verb = "remove-document"
	ListDocuments  Verb = "list-documents"
)

// Call is the agent's first message. The program then sends requests, and waits for the answer to each.
// Messages are in gob, and the bytes of a disk follow them raw. Gob matches fields by name, so the field
// names of all messages are part of the protocol.
type Call struct {
	Verb          Verb
	Config        Config
	Patience      time.Duration // the agent's stall timeout between two requests
	Place, Parent Place
	Size, From    int64
	Time          time.Time
	Volume        []byte // its metadata, for Save
	Document      string // its name
	Content       []byte // for WriteDocument
}

// The kinds of requests. The first five are the methods of a disk.
const (
	askExtents = "extents"
	askChanged = "changed"
	askRead    = "read"
	askWrite   = "write"
	askZero    = "zero"
	askReached = "reached"
	askAlive   = "alive"
	askEnd     = "end" // gets no answer
)

type request struct {
	Kind  string
	Range driverhost.Extent

	// These are the outcome, at the end.
	Volume  []byte
	Failure string
	Away    bool // the failure is temporary
	Full    bool // the pool is full
}

// answer has no error, because the agent ends the call if the disk fails.
type answer struct{ Extents []driverhost.Extent }

// wire is one end of the two pipes.
type wire struct {
	in      *bufio.Reader // gob reads no further than a message from this type
	out     io.Writer
	decoder *gob.Decoder
	encoder *gob.Encoder
}

func newWire(in io.Reader, out io.Writer) wire {
	buffered := bufio.NewReader(in)
	return wire{buffered, out, gob.NewDecoder(buffered), gob.NewEncoder(out)}
}

func (w wire) send(message any, data []byte) error {
	if err := w.encoder.Encode(message); err != nil || len(data) == 0 {
		return err
	}
	_, err := w.out.Write(data)
	return err
}
