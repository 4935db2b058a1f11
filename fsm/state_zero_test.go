package fsm_test

import (
	"reflect"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Programs that were written for a release may use the zero State as an empty one.
func TestTheZeroStateCanBeRead(t *testing.T) {
	t.Parallel()
	read := 0
	for method := range reflect.TypeFor[*fsm.State]().Methods() {
		if method.Name == "Apply" || panicOf(method, fsm.NewState()) != nil { // the latter needs other arguments
			continue
		}
		read++
		if p := panicOf(method, new(fsm.State)); p != nil {
			t.Errorf("%s: %v", method.Name, p)
		}
	}
	if read < 100 {
		t.Errorf("called only %d methods", read)
	}
}

// panicOf calls a method with zero arguments, and runs the iterators that it returns.
func panicOf(method reflect.Method, s *fsm.State) (p any) {
	defer func() { p = recover() }()
	var args []reflect.Value
	for in := range method.Type.Ins() {
		args = append(args, reflect.Zero(in))
	}
	args[0] = reflect.ValueOf(s)
	for _, out := range method.Func.Call(args) {
		if out.Kind() == reflect.Func && out.Type().CanSeq() {
			out.Seq()(func(reflect.Value) bool { return true })
		}
	}
	return nil
}
