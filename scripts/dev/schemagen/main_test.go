package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const repository = "../../.."

// It also fails for a field of an answer that does not say who may see it.
func TestTheGeneratedSchemasAreCurrent(t *testing.T) {
	t.Parallel()
	files, err := generate(repository)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, _ := os.ReadFile(filepath.Join(repository, name)); string(got) != want {
			t.Errorf("%s is stale: run make generate", name)
		}
	}

	present, err := os.ReadDir(filepath.Join(repository, requestsDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range present {
		if files[requestsDir+"/"+entry.Name()] == "" {
			t.Errorf("no type has the request %s: run make generate", entry.Name())
		}
	}
}

// generateFrom generates the schemas of some declarations, in which ' stands for a backquote. One operation answers
// with the type Thing.
func generateFrom(t *testing.T, declarations string) (map[string]string, error) {
	t.Helper()
	root := t.TempDir()
	for name, content := range map[string]string{
		clientDir + "/thing.go":       "package client\n" + strings.ReplaceAll(declarations, "'", "`"),
		operationsDir + "/thing.yaml": "paths: {/v1/thing: {get: {answers: {200: thing}}}}",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return generate(root)
}

func TestCommentsAndTagsBecomeSchemas(t *testing.T) {
	t.Parallel()
	files, err := generateFrom(t, `
// Thing is an example.
//
//openapi:request thing_set nullable
type Thing struct {
	Parts []SmallPart 'json:"parts" see:"all" request:"-"' // the first 50
	Color string      'json:"color,omitempty" see:"all" schema:"color"'
	Name  string      'json:"name" see:"all" request:"required,minLength=1"'

	// EndedAt is zero unless Color is [ColorRed].
	EndedAt time.Time 'json:"ended_at,omitzero" see:"all" schema:"nullable" request:"-"'
}

// SmallPart belongs to a [Thing].
type SmallPart struct {
	Size int 'json:"size" see:"all"'
}

// Colors of a thing.
//
//openapi:enum color
const ColorRed = "red" // like a brick
`)
	if err != nil {
		t.Fatal(err)
	}

	for name, parts := range map[string][]string{
		answersFile: {
			`description: "An example."`,
			`parts: {"description":"The first 50.","items":{"is":"small_part"},"type":"array"}`,
			`color?: {"is":"color"}`,
			`ended_at: {"description":"Null unless 'color' is 'red'.","is":"nullable_time"}`,
			`description: "Belongs to a 'thing'."`,
			`description: "Colors of a thing.\n- 'red': like a brick"`,
		},
		requestsDir + "/thing_set.json": {
			`"color": { "enum": [ "red", null ], "type": [ "string", "null" ] }`,
			`"name": { "maxLength": 255, "minLength": 1, "type": "string" } }, "required": [ "name" ]`,
		},
	} {
		got := strings.Join(strings.Fields(strings.ReplaceAll(files[name], "`", "'")), " ")
		for _, want := range parts {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %s:\n%s", name, want, files[name])
			}
		}
	}
}

func TestAFieldWithoutASchemaIsRefused(t *testing.T) {
	t.Parallel()
	_, err := generateFrom(t, `type Thing struct { Extra any 'json:"extra" see:"all"' }`)
	if err == nil || !strings.Contains(err.Error(), "client.Thing.Extra has the type any") {
		t.Errorf("got %v, want the field and its type", err)
	}
}

func TestEachFieldOfAnAnswerMustSayWhoMaySeeIt(t *testing.T) {
	t.Parallel()
	for _, tags := range []string{``, `see:"everyone"`, `see:"owner" owner:"tenant"`} {
		_, err := generateFrom(t, `
type Thing struct { Parts []Part 'json:"parts" see:"all"' }
type Part struct { Word string 'json:"word" `+tags+`' }`)
		if err == nil || !strings.HasPrefix(err.Error(), "client.Part.Word ") {
			t.Errorf("with the tags %q: got %v, want an error about the field", tags, err)
		}
	}
}
