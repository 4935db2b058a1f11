package v1

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/api/client"
)

// wholeAnswer encodes a body with all fields that the API promises. The types of package client omit some of them
// when they are zero, because the command's JSON output does.
type wholeAnswer struct{ body any }

// MarshalJSONTo implements [json.MarshalerTo].
func (a wholeAnswer) MarshalJSONTo(enc *jsontext.Encoder) error {
	return json.MarshalEncode(enc, a.body, promisedFields())
}

// promisedFields lists the types with a field that is both promised and omitted when it is zero. A new field needs
// no entry: it is either optional, or has no option to omit it.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var promisedFields = sync.OnceValue(func() json.Options {
	return json.WithMarshalers(json.JoinMarshalers(
		withZeros[client.Status](), withZeros[client.Cluster](), withZeros[client.Report](),
		withZeros[client.StorageSite](), withZeros[client.OldSite](), withZeros[client.Check](),
		withZeros[client.Failover](), withZeros[client.Attempt](), withZeros[client.FailoverMember](), withZeros[client.MemberReport](),
	))
})

// withZeros returns an encoder for a struct that omits no field whose schema is required or nullable. A nullable
// field is null when it is zero.
func withZeros[T any]() *json.Marshalers {
	declared := slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[T]()), func(f reflect.StructField) bool { return f.Anonymous })

	// Derive a struct with the same fields, but other tags. A nullable field becomes an interface.
	fields := make([]reflect.StructField, len(declared))
	isNullable := make([]bool, len(declared))
	for i, f := range declared {
		fields[i] = reflect.StructField{Name: f.Name, Type: f.Type, Tag: f.Tag}
		options := strings.Split(f.Tag.Get("schema"), ",")
		isNullable[i] = slices.Contains(options, "nullable")
		if isNullable[i] {
			fields[i].Type = reflect.TypeFor[any]()
		}
		if isNullable[i] || slices.Contains(options, "required") {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			fields[i].Tag = reflect.StructTag(fmt.Sprintf("json:%q", name))
		}
	}
	derived := reflect.StructOf(fields)

	return json.MarshalToFunc(func(enc *jsontext.Encoder, row *T) error {
		out := reflect.New(derived)
		for i, f := range declared {
			value := reflect.ValueOf(row).Elem().FieldByIndex(f.Index)
			if !isNullable[i] || !value.IsZero() {
				out.Elem().Field(i).Set(value)
			}
		}
		return json.MarshalEncode(enc, out.Interface())
	})
}
