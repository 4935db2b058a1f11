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
// the owner of its row, and on its field: see [scope.restrictText].

// owner says whose record a part of an answer describes.
type owner uint8

const (
	ownedByDeployment   owner = iota // no project's, such as a cluster or a failover
	ownedByCaller                    // the caller's project
	ownedByOtherProject              // another project, or an unknown one
)

// answerField says where a value is in an answer.
type answerField struct {
	row  reflect.Type // of the struct or the map that has the field
	name string       // as in JSON
}

// restrict returns an answer as the caller may see it. It goes by the names of the fields in JSON, so it also
// covers a report that is added later. A row of another project stays, without its identity, because screens
// count rows for their verdicts. The answer itself is not changed: it may share memory with the state.
func (s *scope) restrict(answer any) any {
	if s.sees("") || answer == nil {
		return answer
	}
	return s.restrictedCopy(reflect.ValueOf(answer), answerField{}, ownedByDeployment).Interface()
}

// restrictedCopy returns a deep copy of the value of a field, with its strings restricted. A slice passes its field
// on to its elements, and a map uses its keys as names.
func (s *scope) restrictedCopy(v reflect.Value, f answerField, rowOwner owner) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	isAuditRecord := v.Type() == reflect.TypeFor[json.RawMessage]() && f.name == "record"
	if v.IsZero() || isAuditRecord {
		return out // a record for the audit is of use only if it is whole
	}

	out.Set(v)
	switch v.Kind() { //nolint:exhaustive // the others hold no text
	case reflect.String:
		out.SetString(s.restrictText(v.String(), f, rowOwner))
	case reflect.Interface:
		out.Set(s.restrictedCopy(v.Elem(), f, rowOwner))
	case reflect.Pointer:
		out.Set(s.restrictedCopy(v.Elem(), f, rowOwner).Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(s.restrictedCopy(v.Index(i), f, rowOwner))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, s.restrictedCopy(value, answerField{row: v.Type(), name: key.String()}, rowOwner))
		}
	case reflect.Struct:
		rowOwner = s.ownerOf(v, rowOwner)
		s.restrictFields(out, rowOwner)
		if rowOwner == ownedByDeployment {
			s.rebuildMessages(out.Addr().Interface())
		}
	}

	return out
}

// restrictFields replaces the exported fields of a copied struct by restricted copies.
func (s *scope) restrictFields(row reflect.Value, rowOwner owner) {
	for i := range row.NumField() {
		declared := row.Type().Field(i)
		value := row.Field(i)
		switch {
		case value.CanSet():
			value.Set(s.restrictedCopy(value, answerField{row: row.Type(), name: jsonName(declared)}, rowOwner))
		case declared.Anonymous && value.Kind() == reflect.Struct: // JSON shows the fields of an unexported view
			s.restrictFields(value, rowOwner)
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
		value := row.Field(i)
		isOmitted := value.IsZero() && strings.Contains(declared.Tag.Get("json"), ",omit")
		if value.Kind() == reflect.String && !isOmitted {
			texts[jsonName(declared)] = value.String()
		}
	}
	for _, name := range []string{"project_id", "project"} {
		if project, ok := texts[name]; ok {
			return project, true
		}
	}

	// Otherwise find the volume or instance that the row is about. Some types have it under another name.
	id := texts["volume_id"]
	switch report := row.Interface().(type) {
	case client.DiskReport:
		return report.Project, true
	case client.InstanceReport:
		return report.Project, true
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
func (s *scope) restrictText(value string, f answerField, rowOwner owner) string {
	switch {
	case rowOwner == ownedByOtherProject && f.name == "id":
		return pseudonym(value)
	case rowOwner == ownedByOtherProject:
		// Only durations and constants remain. A tenant can choose a name that looks like a duration.
		_, err := time.ParseDuration(value)
		isDuration := err == nil && !strings.Contains(f.name, "name")
		if isDuration || isImpersonal(f.name) {
			return value
		}
		return otherProject
	case strings.HasPrefix(f.name, "next") && !isMessage(value, f.name): // the marker of the next page must stay usable
		return value
	case namesARecord(f.name) && !s.isOwn(value):
		return unknownOwner
	case rowOwner == ownedByDeployment && isMessage(value, f.name):
		if s.isPublic(f) { //mutant:messages-of-other-projects
			return s.censor(value)
		}
		return hiddenMessage
	case s.mentionsOthers(value):
		// Even the caller's own row may mention a record of another project, and a name may be next to that ID.
		return otherProject
	}
	return value
}

// isImpersonal reports whether a field of a row has a constant, or names a part of the deployment.
func isImpersonal(name string) bool {
	switch name {
	case "state", "status", "stage", "verdict", "outlook", "result", "change", "way", "kind", "code", "cause", "causes",
		"cluster", "backend_id", "site", "volume_site", "primary_site_name", "open_at", "host", "new_host", "queued_on":
		return true
	}
	return false
}

// namesARecord reports whether a field outside a row refers to a project, or to something that a project owns.
func namesARecord(name string) bool {
	switch name {
	case "projects", "servers", "leave", "unknown_leave", "others", "set", "sets", "remaining", "changed_snapshots", "closed_snapshots":
		return true
	}
	return false
}
