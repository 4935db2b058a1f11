package v1

import (
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// owner says whose record a part of an answer describes.
type owner uint8

const (
	ofDeployment owner = iota
	ofCaller
	ofOthers
)

// restrict returns an answer as the caller may see it. It goes by the names of the fields in JSON, so it also
// covers a report that is added later. A row of another project stays, without its identity, because screens
// count rows for their verdicts. The answer itself is not changed: it may share memory with the state.
func (s *scope) restrict(answer any) any {
	if s.sees("") || answer == nil {
		return answer
	}
	return s.restricted(reflect.ValueOf(answer), "", ofDeployment).Interface()
}

// restricted returns a copy of the value of a field.
func (s *scope) restricted(v reflect.Value, field string, of owner) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	isAuditRecord := v.Type() == reflect.TypeFor[json.RawMessage]() && field == "record"
	if v.IsZero() || isAuditRecord {
		return out // a record for the audit is of use only if it is whole
	}
	out.Set(v)
	switch v.Kind() { //nolint:exhaustive // the others hold no text
	case reflect.String:
		out.SetString(s.text(v.String(), field, of))
	case reflect.Interface:
		out.Set(s.restricted(v.Elem(), field, of))
	case reflect.Pointer:
		out.Set(s.restricted(v.Elem(), field, of).Addr())
	case reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(s.restricted(v.Index(i), field, of))
		}
	case reflect.Map:
		out.Set(reflect.MakeMap(v.Type()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, s.restricted(value, key.String(), of))
		}
	case reflect.Struct:
		s.restrictFields(out, s.ownerOf(v, of))
	}
	return out
}

// restrictFields changes the fields of a struct.
func (s *scope) restrictFields(row reflect.Value, of owner) {
	for i := range row.NumField() {
		declared := row.Type().Field(i)
		field := row.Field(i)
		switch {
		case field.CanSet():
			field.Set(s.restricted(field, jsonName(declared), of))
		case declared.Anonymous && field.Kind() == reflect.Struct: // JSON shows the fields of an unexported view
			s.restrictFields(field, of)
		}
	}
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// ownerOf returns whose record a row describes. Without a sign of its own, it belongs to what is around it.
func (s *scope) ownerOf(row reflect.Value, around owner) owner {
	if around == ofOthers {
		return ofOthers
	}
	project, isOwned := s.projectOfRow(row)
	switch {
	case !isOwned:
		return around
	case s.sees(project):
		return ofCaller
	}
	return ofOthers
}

// projectOfRow returns an empty project for a record that is gone, which is then not the caller's.
func (s *scope) projectOfRow(row reflect.Value) (project string, isOwned bool) {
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

	id := texts["volume_id"]
	switch row.Interface().(type) {
	case client.FailedVolume, client.BlockedVolume, client.Stray, client.RecoveryException, client.Straggler:
		id = texts["id"]
	case client.Twin:
		id = texts["server"]
	case client.ReplicaCounts:
		id = texts["first_broken"]
	}
	switch {
	case id == "":
		return s.projectOf(texts["id"])
	case s.isOwn(id):
		return s.project, true
	}
	return "", true
}

// text returns the value of a field as the caller may see it.
func (s *scope) text(value, field string, of owner) string {
	switch {
	case of == ofCaller:
		return s.withoutOthers(value)
	case of == ofOthers && field == "id":
		return pseudonym(value)
	case of == ofOthers:
		_, err := time.ParseDuration(value)
		isDuration := err == nil && !strings.Contains(field, "name")
		if isDuration || isImpersonal(field) {
			return value
		}
		return otherProject
	case strings.HasPrefix(field, "next"): // a marker must work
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
