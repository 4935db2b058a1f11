package yamlfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// quoted matches what a message of the library repeats of the file.
var quoted = regexp.MustCompile(`:? ".*"`)

// Message returns the text of an error from [Parse] or [Decode], without an excerpt of the file. It quotes a
// key, but no value: a password that begins with * or | is a mistake too.
func Message(err error) string {
	known, ok := errors.AsType[yaml.Error](err)
	if !ok {
		return err.Error()
	}
	if wrong, ok := errors.AsType[*yaml.UnexpectedNodeTypeError](err); ok && wrong.Expected == ast.SequenceType {
		return "a list is needed here, as in [a, b]"
	}
	message := known.GetMessage()
	before, text, quotes := strings.Cut(message, `"`)
	if strings.Contains(text, "lockstep_") { // an API token in the wrong place
		return before + "(a token)"
	}
	if at := known.GetToken(); at == nil || at.NextType() == token.MappingValueType || !quotes {
		return message
	}
	return quoted.ReplaceAllString(message, "") + "; put quotes around a value with special characters" //mutant:yaml-error-quotes-a-value
}

// Locate returns an error from [Parse] or [Decode] as PATH:LINE: MESSAGE. See [Message].
func Locate(path string, err error) error {
	if own, ok := errors.AsType[*Error](err); ok {
		return fmt.Errorf("%s:%d: %w", path, max(own.Line, 1), own)
	}
	if known, ok := errors.AsType[yaml.Error](err); ok {
		line := 1
		if at := known.GetToken(); at != nil && at.Position != nil {
			line = at.Position.Line
		}
		return fmt.Errorf("%s:%d: %s", path, line, Message(known))
	}
	return fmt.Errorf("%s: is not valid YAML", path) // the text of another error may quote a value
}

// Unmarshal combines [Parse], [Decode] and [Locate]. The content may be empty.
func Unmarshal(path string, content []byte, into any) error {
	root, err := Parse(content)
	if err != nil {
		return Locate(path, err)
	}
	if err := Decode(root, into); err != nil {
		return Locate(path, err)
	}
	return nil
}
