// Package cls calls the object classes "rbd" and "journal", which run inside Ceph's OSDs.
//
// librbd is built on these methods, so Ceph keeps their encoding compatible with old clients.
// The driver calls a method directly only where librbd hides the answer, or would need
// several requests for each image. The package needs no cgo: the caller sends the requests.
package cls

import "fmt"

// Call is one call of a class method.
type Call struct {
	Class  string
	Method string
	Input  []byte
}

// Reader sends calls that change nothing to an object, in one request, and returns their outputs one after
// the other. The first call that fails ends the request.
type Reader func(object string, calls ...Call) ([]byte, error)

// decode sends a call, and passes the output to parse.
func (read Reader) decode(object string, call Call, parse func(*decoder)) error {
	var b batch
	b.add(call, parse)
	return read.send(object, b)
}

// batch is several calls for one request. As in librbd, each parser must read the whole output of its call.
type batch struct {
	calls   []Call
	parsers []func(*decoder)
}

func (b *batch) add(call Call, parse func(*decoder)) {
	b.calls = append(b.calls, call)
	b.parsers = append(b.parsers, parse)
}

// send sends a batch unless it is empty, and runs its parsers.
func (read Reader) send(object string, b batch) error {
	if len(b.calls) == 0 {
		return nil
	}
	output, err := read(object, b.calls...)
	if err == nil {
		d := &decoder{data: output}
		for _, parse := range b.parsers {
			parse(d)
		}
		err = d.err
	}
	if err != nil {
		return fmt.Errorf("call %s.%s on %s: %w", b.calls[0].Class, b.calls[0].Method, object, err)
	}
	return nil
}
