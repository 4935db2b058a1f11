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

// Reader sends a call that changes nothing to an object, and returns the output.
type Reader func(object string, call Call) ([]byte, error)

// decode sends a call, and passes the output to parse.
func (read Reader) decode(object string, call Call, parse func(*decoder)) error {
	output, err := read(object, call)
	if err == nil {
		d := &decoder{data: output}
		parse(d)
		err = d.err
	}
	if err != nil {
		return fmt.Errorf("call %s.%s on %s: %w", call.Class, call.Method, object, err)
	}
	return nil
}
