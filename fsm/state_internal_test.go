package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// A record that State.tables lacks would vanish with the next clone or snapshot.
func TestEveryRecordIsListed(t *testing.T) {
	t.Parallel()
	listed := map[reflect.Type]int{}
	for table := range NewState().tables {
		listed[reflect.TypeOf(table).Elem()]++
	}
	inPreamble := []string{"index", "origin", "format", "autopilot", "move"}
	for field := range reflect.TypeFor[State]().Fields() {
		if n := listed[field.Type]; n != 1 && !slices.Contains(inPreamble, field.Name) {
			t.Errorf("State.tables lists %s %d times, want once", field.Name, n)
		}
	}
}

func TestEverySectionHasItsOwnNumber(t *testing.T) {
	t.Parallel()
	numbers := []uint8{sectionEnd}
	for _, sec := range NewState().allSections() {
		numbers = append(numbers, sec.number)
	}
	for i, n := range numbers {
		if n == 0 || slices.Contains(numbers[:i], n) {
			t.Errorf("a new section cannot have number %d: take %d", n, slices.Max(numbers)+1)
		}
	}
}

func TestCloneCopiesEveryTree(t *testing.T) {
	t.Parallel()
	trees := treesIn(reflect.TypeFor[State]())
	if len(trees) < 40 {
		t.Errorf("found only %d trees", len(trees))
	}
	for _, tree := range trees {
		method := func(s *State, name string) reflect.Value {
			field := reflect.ValueOf(s).Elem().FieldByIndex(tree.Index)
			return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().MethodByName(name)
		}
		s := NewState()
		var entry []reflect.Value // its key comes first
		for in := range method(s, "Set").Type().Ins() {
			v := reflect.Zero(in)
			if in.Kind() == reflect.Pointer {
				v = reflect.New(in.Elem())
			}
			entry = append(entry, v)
		}
		method(s, "Set").Call(entry)
		if had := method(s.Clone(), "Delete").Call(entry[:1])[1]; !had.Bool() {
			t.Errorf("a clone lacks %s: add it to copyFrom", tree.Name)
		}
		if has := method(s, "Delete").Call(entry[:1])[1]; !has.Bool() {
			t.Errorf("a clone shares %s with its state: call tree.Copy in copyFrom", tree.Name)
		}
	}
}

// A field of btree's own types would slow down the compilation of every package that imports fsm.
func TestNoFieldNamesABtree(t *testing.T) {
	t.Parallel()
	seen := map[reflect.Type]bool{}
	var visit func(path string, of reflect.Type)
	visit = func(path string, of reflect.Type) {
		if seen[of] {
			return
		}
		switch seen[of] = true; {
		case of.PkgPath() == "github.com/tidwall/btree":
			t.Errorf("%s is a %s: make it a tree.Map", path, of)
		case of.Kind() == reflect.Pointer, of.Kind() == reflect.Slice:
			visit(path, of.Elem())
		case of.Kind() == reflect.Struct:
			for field := range of.Fields() {
				visit(path+"."+field.Name, field.Type)
			}
		case of.Kind() == reflect.Interface:
			if get, ok := of.MethodByName("Get"); ok {
				visit(path, get.Type.Out(0))
			}
		}
	}
	visit("State", reflect.TypeFor[State]())
}

// treesIn returns the trees in a struct and in the structs that it contains.
func treesIn(t reflect.Type, at ...int) (trees []reflect.StructField) {
	for field := range t.Fields() {
		field.Index = slices.Concat(at, field.Index)
		if _, ok := field.Type.MethodByName("Ascend"); ok {
			trees = append(trees, field)
		} else if field.Type.Kind() == reflect.Struct {
			trees = append(trees, treesIn(field.Type, field.Index...)...)
		}
	}
	return trees
}
