package v1

import (
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// This file hides other projects from a caller who may see only one. It copies an answer by reflection, and
// rewrites each string in the copy. A struct in an answer is called a row. How much of a string remains depends on
// the owner of its row, and on the JSON name of its field: see [scope.restrictText].

// owner says whose record a part of an answer describes.
type owner uint8

const (
	ownedByDeployment   owner = iota // no project's, such as a cluster or a failover
	ownedByCaller                    // the caller's project
	ownedByOtherProject              // another project, or an unknown one
)

// restrict returns an answer as the caller may see it. It goes by the names of the fields in JSON, so it also
// covers a report that is added later. A row of another project stays, without its identity, because screens
// count rows for their verdicts. The answer itself is not changed: it may share memory with the state.
func (s *scope) restrict(answer any) any {
	if s.sees("") || answer == nil {
		return answer
	}
	return s.restrictedCopy(reflect.ValueOf(answer), "", ownedByDeployment).Interface()
}

// restrictedCopy returns a deep copy of the value of a field, with its strings restricted. The field is named as
// in JSON. A slice passes that name on to its elements, and a map uses its keys.
func (s *scope) restrictedCopy(v reflect.Value, field string, rowOwner owner) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	isAuditRecord := v.Type() == reflect.TypeFor[json.RawMessage]() && field == "record"
	if v.IsZero() || isAuditRecord {
		return out // a record for the audit is of use only if it is whole
	}

	out.Set(v)
	switch v.Kind() { //nolint:exhaustive // the others hold no text
	case reflect.String:
		out.SetString(s.restrictText(v.String(), field, rowOwner))
	case reflect.Interface:
		out.Set(s.restrictedCopy(v.Elem(), field, rowOwner))
	case reflect.Pointer:
		out.Set(s.restrictedCopy(v.Elem(), field, rowOwner).Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(s.restrictedCopy(v.Index(i), field, rowOwner))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, s.restrictedCopy(value, key.String(), rowOwner))
		}
	case reflect.Struct:
		s.restrictFields(out, s.ownerOf(v, rowOwner))
	}

	return out
}

// restrictFields replaces the exported fields of a copied struct by restricted copies.
func (s *scope) restrictFields(row reflect.Value, rowOwner owner) {
	for i := range row.NumField() {
		declared := row.Type().Field(i)
		field := row.Field(i)
		switch {
		case field.CanSet():
			field.Set(s.restrictedCopy(field, jsonName(declared), rowOwner))
		case declared.Anonymous && field.Kind() == reflect.Struct: // JSON shows the fields of an unexported view
			s.restrictFields(field, rowOwner)
		}
	}
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// ownerOf returns whose record a row describes. A row that names no owner has that of the row that contains it.
// Everything within another project's row counts as that project's.
func (s *scope) ownerOf(row reflect.Value, parent owner) owner {
	if parent == ownedByOtherProject {
		return ownedByOtherProject
	}
	project, isOwned := s.projectOfRow(row)
	switch {
	case !isOwned:
		return parent
	case s.sees(project):
		return ownedByCaller
	}
	return ownedByOtherProject
}

// projectOfRow returns an empty project for a record that is gone, which is then not the caller's.
func (s *scope) projectOfRow(row reflect.Value) (project string, isOwned bool) {
	// Collect the text fields that the answer shows. A row that names its project needs no lookup.
	texts := map[string]string{}
	for i := range row.NumField() {
		declared := row.Type().Field(i)
		field := row.Field(i)
		isOmitted := field.IsZero() && strings.Contains(declared.Tag.Get("json"), ",omit")
		if field.Kind() == reflect.String && !isOmitted {
			texts[jsonName(declared)] = field.String()
		}
	}
	for _, name := range []string{"project_id", "project"} {
		if project, ok := texts[name]; ok {
			return project, true
		}
	}

	// Otherwise find the volume or instance that the row is about. Some types have it under another name.
	id := texts["volume_id"]
	switch row.Interface().(type) {
	case client.FailedVolume, client.BlockedVolume, client.Stray, client.RecoveryException, client.Straggler:
		id = texts["id"]
	case client.Twin:
		id = texts["server"]
	case client.ReplicaCounts:
		id = texts["first_broken"]
	}

	// A row without such a reference has an owner only if its own ID is that of a known record. A reference
	// that is not the caller's counts as another project's, even if the state does not know it.
	switch {
	case id == "":
		return s.projectOf(texts["id"])
	case s.isOwn(id):
		return s.project, true
	}
	return "", true
}

// restrictText returns the value of a field as the caller may see it.
func (s *scope) restrictText(value, field string, rowOwner owner) string {
	switch {
	case rowOwner == ownedByCaller:
		// Even the caller's own row may mention a record of another project.
		return s.withoutOthers(value)
	case rowOwner == ownedByOtherProject && field == "id":
		return pseudonym(value)
	case rowOwner == ownedByOtherProject:
		// Only durations and constants remain. A tenant can choose a name that looks like a duration.
		_, err := time.ParseDuration(value)
		isDuration := err == nil && !strings.Contains(field, "name")
		if isDuration || isImpersonal(field) {
			return value
		}
		return otherProject
	case strings.HasPrefix(field, "next"): // the marker of the next page must stay usable
		return value
	case namesARecord(field) && !s.isOwn(value):
		return unknownOwner
	}
	return s.censor(value)
}

// isImpersonal reports whether a field of a row has a constant, or names a part of the deployment.
func isImpersonal(field string) bool {
	switch field {
	case "state", "status", "stage", "verdict", "outlook", "result", "change", "way", "kind", "code", "cause", "causes",
		"cluster", "backend_id", "site", "volume_site", "primary_site_name", "open_at", "host", "new_host", "queued_on":
		return true
	}
	return false
}

// namesARecord reports whether a field outside a row refers to a project, or to something that a project owns.
func namesARecord(field string) bool {
	switch field {
	case "projects", "servers", "leave", "unknown_leave", "others", "set", "sets", "remaining", "changed_snapshots":
		return true
	}
	return false
}
