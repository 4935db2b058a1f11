package cinder

import (
	"errors"
	"io/fs"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/web"
)

// Schemas returns the folders with the JSON Schemas of request bodies.
func Schemas() []fs.FS { return folders("schemas") }

// Descriptions returns the folders with the parts of the OpenAPI description.
func Descriptions() []fs.FS { return folders("openapi") }

// folders returns one folder of each resource.
func folders(name string) (all []fs.FS) {
	for _, r := range resources() {
		dir, err := fs.Sub(r.Files, name)
		if err != nil {
			panic(err) // the name is valid
		}
		all = append(all, dir)
	}
	return all
}

// compiledSchemas compiles the schemas once for all servers of a process.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var compiledSchemas = sync.OnceValues(func() (*web.Schemas, error) { return web.CompileSchemas(formats(), Schemas()...) })

// formats returns Cinder's string formats.
func formats() map[string]web.Format {
	return map[string]web.Format{
		"uuid": {Check: uuid.Validate},
		"name": {Message: "An invalid 'name' value was provided. The 'name' can not be empty.", Check: func(text string) error {
			if text != "" && strings.TrimSpace(text) == "" {
				return errors.New("blank")
			}
			return nil
		}},
		"group_type": {Check: func(text string) error {
			if n := utf8.RuneCountInString(strings.TrimSpace(text)); n < 1 || n > 255 {
				return errors.New("not 1 to 255 characters")
			}
			return nil
		}},
		"disabled_reason": {Check: func(text string) error {
			if text != "" && strings.TrimSpace(text) == "" || utf8.RuneCountInString(text) > 255 {
				return errors.New("it is empty or too long")
			}
			return nil
		}},
	}
}
