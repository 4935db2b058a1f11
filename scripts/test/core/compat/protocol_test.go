//go:build compat

package compat_test

import (
	"path/filepath"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Names count as well as numbers, because drivers in Python use them.
func TestTheDriverProtocolStays(t *testing.T) {
	compare(t, checkProtocol, func(t *testing.T, v version) offer {
		source := &protocompile.SourceResolver{ImportPaths: []string{filepath.Join(v.source(t), "driverhost/process/driverpb")}}
		compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(source)}
		files, err := compiler.Compile(t.Context(), "driver.proto")
		must(t, err)
		protocol := offer{}
		must(t, walk.Descriptors(files[0], func(d protoreflect.Descriptor) error {
			switch d := d.(type) {
			case protoreflect.FieldDescriptor:
				protocol.add("field %s = %d, %s %s", d.FullName(), d.Number(), d.Cardinality(), typeOf(d))
			case protoreflect.EnumValueDescriptor:
				protocol.add("value %s = %d", d.FullName(), d.Number())
			case protoreflect.MethodDescriptor:
				protocol.add("call %s(%s, stream %t) returns (%s, stream %t)",
					d.FullName(), d.Input().Name(), d.IsStreamingClient(), d.Output().Name(), d.IsStreamingServer())
			default:
				protocol.add("%s", d.FullName())
			}
			return nil
		}))
		return protocol
	})
}

func typeOf(field protoreflect.FieldDescriptor) string {
	switch {
	case field.Message() != nil:
		return string(field.Message().FullName())
	case field.Enum() != nil:
		return string(field.Enum().FullName())
	default:
		return field.Kind().String()
	}
}

func TestThePythonLibraryKeepsItsNames(t *testing.T) {
	compare(t, checkPython, func(t *testing.T, v version) offer {
		return offerOf(run(t, "", "/usr/bin/python3", "-B", "testdata/names.py", filepath.Join(v.source(t), "driverhost/python"), "lockstep_driver"))
	})
}

// Vendors write subclasses of it.
func TestTheCinderHostKeepsItsNames(t *testing.T) {
	compare(t, checkCinderHost, func(t *testing.T, v version) offer {
		host := filepath.Join(v.source(t), "driverhost/cinder")
		return offerOf(run(t, "", "/usr/bin/python3", "-B", "testdata/names.py", host, "driver", "CinderDriver", "first", "number", "snapshot_update"))
	})
}
