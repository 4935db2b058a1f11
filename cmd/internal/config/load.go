package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// maxMessage bounds the message of an [Error], in characters. It may repeat a value.
const maxMessage = 1000

// Error is a mistake in a file. It names the line but never quotes it, because a driver's
// options may hold secrets.
type Error struct {
	Path    string // of the file
	Line    int    // 0 if something is missing
	Message string
}

// Error returns path:line: message.
func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.Path, e.Message)
	}
	return fmt.Sprintf("%s:%d: %s", e.Path, e.Line, e.Message)
}

// Load reads and validates a configuration file. For invalid content it returns one or
// more joined [*Error] values.
func Load(path string) (Config, error) {
	content, err := userfile.Read(path, userfile.MaxText)
	if err != nil {
		return Config{}, fmt.Errorf("configuration: %w", err)
	}
	return Parse(path, content)
}

// Parse is [Load] for content that the caller has read from path. Relative directories
// start at the directory of path.
func Parse(path string, content []byte) (Config, error) {
	root, err := yamlfile.Parse(content)
	if err != nil {
		return Config{}, cmp.Or(ofCinder(path, content), located(path, nil, err))
	}
	if root.Type() == ast.NullType {
		return Config{}, &Error{Path: path, Message: "no configuration: see 'lockstep config example'"}
	}
	used, err := resolveAliases(path, root)
	if err != nil {
		return Config{}, err
	}
	cfg, err := parseTree(path, content, root)
	used.nameIn(err)
	return cfg, err
}

// parseTree decodes, completes and validates the content of a file.
func parseTree(path string, content []byte, root ast.Node) (_ Config, err error) {
	cfg := Default()
	if err := decode(root, &cfg); err != nil {
		return Config{}, cmp.Or(ofCinder(path, content), located(path, root, err))
	}
	if missing := cfg.takeEnvironment(path); len(missing) > 0 {
		return Config{}, allLocated(path, root, missing)
	}

	cfg.LogLevel = LogLevel(cfg.LogLevel)
	for _, dir := range []*string{&cfg.DataDir, &cfg.Audit.Directory, &cfg.Snapshots.Directory, &cfg.OpenStack.Staging.Directory} {
		if *dir, err = beside(path, *dir); err != nil {
			return Config{}, err
		}
	}
	if err := cfg.VolumeBackups.complete(path, cfg.storageSites()); err != nil {
		return Config{}, err
	}

	cfg.fitTiming(func(key string) bool { return nodeAt(root, key) != nil })
	cfg.keepIdentity(path, root)
	cfg.warnOfFunctions(path, root)
	cfg.warnOfLimits(path, root)
	return cfg, allLocated(path, root, cfg.problems())
}

func allLocated(path string, root ast.Node, problems []error) error {
	var all []error
	for _, problem := range problems {
		all = append(all, located(path, root, problem))
	}
	return errors.Join(all...)
}

// cinderLine matches a line that a cinder.conf has, and no file in YAML.
var cinderLine = regexp.MustCompile(`(?m)^(\[(DEFAULT|backend_defaults|keystone_authtoken)\]|(enabled_backends|volume_driver)\s*=)`)

// ofCinder returns an error if content looks like Cinder's configuration.
func ofCinder(path string, content []byte) error {
	if text, err := userfile.Text(content); err == nil && cinderLine.Match(text) {
		return &Error{Path: path, Message: "this looks like a cinder.conf, and a node's configuration is YAML: convert it with 'lockstep config import'"}
	}
	return nil
}

// beside makes a directory absolute, starting at the directory of the file at path. If it were relative to the
// working directory, a node started elsewhere would find an empty directory.
func beside(path, dir string) (string, error) {
	if dir == "" || filepath.IsAbs(dir) {
		return dir, nil
	}
	base, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return "", fmt.Errorf("%s: %w", dir, err)
	}
	return filepath.Join(base, dir), nil
}

// decode decodes a YAML node strictly: an unknown key is an error.
func decode(node ast.Node, into any) error {
	if err := yamlfile.Decode(node, into); err != nil {
		return &yamlError{err}
	}
	return nil
}

// yamlError hides the YAML library's own text, which quotes the lines around the mistake
// and any secrets in them.
type yamlError struct{ cause error }

// Error returns the message without an excerpt of the file.
func (e *yamlError) Error() string {
	if wrong, ok := errors.AsType[*yaml.TypeError](e.cause); ok {
		return mistyped(wrong)
	}
	return yamlfile.Message(e.cause)
}

// Unwrap lets [located] find the position of the mistake.
func (e *yamlError) Unwrap() error { return e.cause }

// located adds the position in the file to an error.
func located(path string, root ast.Node, err error) error {
	if bad, ok := errors.AsType[*yamlfile.Error](err); ok {
		return &Error{Path: path, Line: bad.Line, Message: bad.Message}
	}

	// The YAML library's errors carry their position. Some need a plainer message.
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		return newError(path, mistyped(wrong), wrong.Token)
	}
	if wrong, ok := errors.AsType[*yaml.UnexpectedNodeTypeError](err); ok && wrong.Expected == ast.MappingType && wrong.Token != nil {
		return newError(path, keyBefore(wrong.Token)+"keys and values are needed here, as in 'lockstep config example'", wrong.Token)
	}
	if wrong, ok := errors.AsType[*yaml.UnexpectedNodeTypeError](err); ok && wrong.Expected == ast.SequenceType && wrong.Token != nil {
		return newError(path, keyBefore(wrong.Token)+yamlfile.Message(wrong), wrong.Token)
	}
	if unknown, ok := errors.AsType[*yaml.UnknownFieldError](err); ok {
		return newError(path, unknownKey(root, unknown), unknown.Token)
	}
	if known, ok := errors.AsType[yaml.Error](err); ok {
		return newError(path, yamlfile.Message(known), known.GetToken())
	}

	// Validation errors name a field, whose position is looked up in the file.
	if field, ok := errors.AsType[*FieldError](err); ok {
		return newError(path, field.Error(), at(root, field.Field))
	}
	if option, ok := errors.AsType[*optionError](err); ok {
		return newError(path, option.Error(), at(root, option.place()))
	}
	return newError(path, err.Error(), nil)
}

// mistyped rewrites the library's type error, which names Go types, for readers of the
// file.
func mistyped(wrong *yaml.TypeError) string {
	where := wrong.Token
	if where == nil {
		return wrong.GetMessage()
	}
	key := keyBefore(where)
	allowed := map[reflect.Kind]string{
		reflect.Int: "a whole number", reflect.Int64: "a whole number", reflect.Uint64: "a whole number",
		reflect.Float64: "a number", reflect.Bool: "true or false", reflect.String: "text",
		reflect.Slice: "a list", reflect.Struct: "keys and values", reflect.Map: "keys and values",
	}[wrong.DstType.Kind()]
	switch where.Type { //nolint:exhaustive // the others are values
	case token.MappingValueType: // the text before it is the key, and not the value
		return "a key with a value is not allowed here: " + allowed + ". Put quotes around a text that has a colon and a space"
	case token.MappingStartType:
		return key + "keys and values are not allowed: " + allowed
	case token.SequenceStartType, token.SequenceEntryType:
		return key + "a list is not allowed: " + allowed
	}
	return fmt.Sprintf("%s%q is not allowed: %s", key, where.Value, allowed)
}

// keyBefore returns the key of a value with its colon, or "" if it has no key.
func keyBefore(value *token.Token) string {
	if colon := value.Prev; colon != nil && colon.Type == token.MappingValueType && colon.Prev != nil {
		return colon.Prev.Value + ": "
	}
	return ""
}

func newError(path, message string, where *token.Token) *Error {
	e := &Error{Path: path, Message: fmt.Sprintf("%.*s", maxMessage, message)}
	if where != nil && where.Position != nil {
		e.Line = where.Position.Line
	}
	return e
}

// at returns the position of a field such as backends[0].cluster. If the file lacks the
// field, it returns the position of the innermost part around it.
func at(root ast.Node, field string) *token.Token {
	for field != "" {
		if node := nodeAt(root, field); node != nil {
			return start(node)
		}
		field = field[:max(strings.LastIndexAny(field, ".["), 0)]
	}
	return nil
}

// nodeAt returns the value of a field, or nil if the file lacks it.
func nodeAt(root ast.Node, field string) ast.Node {
	if path, err := yaml.PathString("$." + field); err == nil {
		if node, err := path.FilterNode(root); err == nil {
			return node
		}
	}
	return nil
}

// start returns the first token of a node. For a mapping, the library returns the colon
// after the first key instead.
func start(node ast.Node) *token.Token {
	if m, ok := node.(*ast.MappingNode); ok && len(m.Values) > 0 {
		return m.Values[0].Key.GetToken()
	}
	if m, ok := node.(*ast.MappingValueNode); ok {
		return m.Key.GetToken()
	}
	return node.GetToken()
}

type visitor func(ast.Node) bool

// Visit makes visitor implement ast.Visitor.
func (v visitor) Visit(node ast.Node) ast.Visitor {
	if !v(node) {
		return nil
	}
	return v
}

// Options are the options of a driver. They keep their position in the file, so that an
// error can name the line.
type Options struct {
	node ast.Node
}

// UnmarshalYAML stores the node for a later [Options.Decode].
func (o *Options) UnmarshalYAML(node ast.Node) error {
	o.node = node
	return nil
}

// Decode decodes the options strictly into a driver's configuration.
func (o Options) Decode(into any) error {
	if o.node == nil {
		return nil
	}
	return decode(o.node, into)
}

// JSON returns the options and further ones as a JSON object, for a driver in another
// process. No option may occur in both.
func (o Options) JSON(further map[string]string) ([]byte, error) {
	values := map[string]any{}
	if o.node != nil && o.node.Type() != ast.NullType {
		var ok bool
		values, ok = yamlfile.Value(o.node).(map[string]any)
		if !ok {
			return nil, errors.New("a list or a single value is not allowed")
		}
	}
	for name, value := range further {
		if _, taken := values[name]; taken {
			return nil, fmt.Errorf("%q is also in secrets", name)
		}
		values[name] = value
	}
	return json.Marshal(values)
}

// DecodeOptions decodes options from [Options.JSON], as [Options.Decode] does for the
// file.
func DecodeOptions(options []byte, into any) error {
	root, err := yamlfile.Parse(options) // JSON is YAML
	if err != nil {
		return fmt.Errorf("options: %w", &yamlError{err})
	}
	if root.Type() == ast.NullType {
		return errors.New("options: not one JSON object")
	}
	return decode(root, into)
}

// File returns the configuration of a backend that uses the file driver.
func (b Backend) File() (file.Config, error) {
	cfg := file.DefaultConfig()
	if err := b.Options.Decode(&cfg); err != nil {
		return file.Config{}, err
	}
	return cfg, nil
}

// Warnings returns what the operator should change in a valid file. Each names its line or its key.
func (c Config) Warnings() []string { return slices.Concat(c.warnings, c.storeWarnings()) }
