package v1

import (
	"reflect"
	"strings"
)

// This file hides other projects from a caller who may see only one. It copies an answer by reflection. A struct in
// an answer is called a row. What remains of a field depends on its tag see, and on the owner of its row, which the
// tag owner tells. A row of another project stays, without its identity, because screens count rows for their verdicts.

// The values of the tag see. A field without one of them is treated like one for operators.
const (
	// seeAll is for numbers, times, constants, and names of parts of the deployment. Nested rows have their own tags.
	seeAll = "all"

	// seeCensored is for text that has no name which a tenant has chosen. It may have IDs, see [scope.censor].
	// It is hidden in a row of another project.
	seeCensored = "censored"

	// seeID is for the ID of a row that a project may own. Other projects get a pseudonym.
	seeID = "id"

	// seeReference is for the ID of a project, or of a record or an instance. Only that project sees it.
	seeReference = "reference"

	// seeOwner is for anything that only the owner of the row sees.
	seeOwner = "owner"
)

// The values of the tag owner. A row without one belongs to the owner of the row that contains it.
const (
	ownerIsProject  = "project"  // the field has the ID of the project
	ownerOfRecord   = "record"   // the field has the ID of a volume, a snapshot, a group or an instance
	ownerOfEmbedded = "embedded" // the owner of this embedded struct also owns the other fields
)

// owner says whose record a part of an answer describes.
type owner uint8

const (
	ownedByDeployment   owner = iota // no project's, such as a cluster or a failover
	ownedByCaller                    // the caller's project
	ownedByOtherProject              // another project, or an unknown one
)

// restrict returns an answer as the caller may see it. The answer itself is not changed: it may share memory with
// the state.
func (s *scope) restrict(answer any) any {
	if s.sees("") {
		return answer
	}
	v := reflect.ValueOf(answer)
	if reflect.Indirect(v).Kind() != reflect.Struct {
		return nil // it has no tags
	}
	return s.restrictedCopy(v, seeAll, ownedByDeployment).Interface()
}

// restrictedCopy returns a deep copy of the value of a field with the tag see. Hidden text becomes a placeholder, and
// any other hidden value becomes zero.
func (s *scope) restrictedCopy(v reflect.Value, see string, rowOwner owner) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	isVisible := see == seeAll || (see == seeOwner && rowOwner == ownedByCaller)
	if v.IsZero() || (!isVisible && !isText(v.Type())) {
		return out
	}

	out.Set(v)
	switch v.Kind() { //nolint:exhaustive // the others hold no text
	case reflect.String:
		out.SetString(s.restrictText(v.String(), see, rowOwner))
	case reflect.Interface:
		out.Set(s.restrictedCopy(v.Elem(), see, rowOwner))
	case reflect.Pointer:
		out.Set(s.restrictedCopy(v.Elem(), see, rowOwner).Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(s.restrictedCopy(v.Index(i), see, rowOwner))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, s.restrictedCopy(value, see, rowOwner))
		}
	case reflect.Struct:
		s.restrictRow(out, s.ownerOf(v, rowOwner))
	}
	return out
}

// isText reports whether a type is a string, or a list of them.
func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || (t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.String)
}

// restrictRow replaces the exported fields of a copied struct by restricted copies.
func (s *scope) restrictRow(row reflect.Value, rowOwner owner) {
	for declared, value := range row.Fields() {
		switch {
		case declared.Anonymous && value.Kind() == reflect.Struct: // JSON shows its fields, even if it is unexported
			s.restrictRow(value, s.ownerOf(value, rowOwner))
		case value.CanSet():
			value.Set(s.restrictedCopy(value, declared.Tag.Get("see"), rowOwner))
		}
	}
	if rowOwner == ownedByDeployment && row.CanInterface() {
		s.rebuildMessages(row.Addr().Interface())
	}
}

// ownerOf returns whose record a row describes. Everything within another project's row counts as that project's.
func (s *scope) ownerOf(row reflect.Value, parent owner) owner {
	if parent == ownedByOtherProject {
		return ownedByOtherProject
	}
	isOwn, isOwned := s.ownsRow(row)
	switch {
	case !isOwned:
		return parent
	case isOwn:
		return ownedByCaller
	}
	return ownedByOtherProject
}

// ownsRow reports whether a row is the caller's, and whether it names an owner at all. Its project takes precedence
// over its record. An empty project, or a record that the state does not know, is not the caller's.
func (s *scope) ownsRow(row reflect.Value) (isOwn, isOwned bool) {
	record := ""
	for declared, value := range row.Fields() {
		switch declared.Tag.Get("owner") {
		case ownerIsProject:
			isOmitted := value.IsZero() && strings.Contains(declared.Tag.Get("json"), ",omit")
			if !isOmitted {
				return s.sees(value.String()), true
			}
		case ownerOfRecord:
			record = value.String()
		case ownerOfEmbedded:
			return s.ownsRow(value)
		}
	}
	if record == "" {
		return false, false
	}
	return s.isOwn(record), true
}

// restrictText returns the value of a field with the tag see, as the caller may see it.
func (s *scope) restrictText(value, see string, rowOwner owner) string {
	switch {
	case see == seeAll:
		return value
	case rowOwner == ownedByOtherProject && see == seeID:
		return pseudonym(value)
	case rowOwner == ownedByOtherProject:
		return otherProject
	case see == seeReference && s.isOwn(value):
		return value
	case see == seeReference:
		return unknownOwner
	}

	isPublic := see == seeCensored || see == seeID //mutant:messages-of-other-projects
	isOwnText := see == seeOwner && rowOwner == ownedByCaller
	switch {
	case !isPublic && !isOwnText:
		return hiddenMessage
	case rowOwner == ownedByDeployment:
		return s.censor(value)
	case s.mentionsOthers(value):
		// Even the caller's own row may mention a record of another project, and a name may be next to that ID.
		return otherProject
	}
	return value
}
