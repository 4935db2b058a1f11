package auth

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/api/yamlfile"
)

// ReadFile returns the content of a file. It fails if other users could change the file,
// because they could then grant themselves access.
type ReadFile func(path string) ([]byte, error)

// decode parses YAML strictly. The content may be empty. Errors give the line number but
// not the text, because lines near a mistake may contain hashes.
func decode(path string, content []byte, into any) error {
	root, err := yamlfile.Parse(content)
	if err == nil {
		err = yamlfile.Decode(root, into)
	}
	if err == nil {
		return nil
	}
	return located(path, err)
}

// located returns an error of the YAML parser with its file and line.
func located(path string, err error) error {
	if mistake, ok := errors.AsType[*yamlfile.Error](err); ok {
		return fmt.Errorf("%s:%d: %w", path, max(mistake.Line, 1), mistake)
	}
	line, message := 0, "is not valid YAML"
	if known, ok := errors.AsType[yaml.Error](err); ok {
		message = known.GetMessage()
		if before, value, quotes := strings.Cut(message, `"`); quotes && strings.Contains(value, "lockstep_") {
			message = before + "(a token)" // it may be in the wrong place
		}
		if at := known.GetToken(); at != nil && at.Position != nil {
			line = at.Position.Line
		}
	}
	return fmt.Errorf("%s:%d: %s", path, line, message)
}
