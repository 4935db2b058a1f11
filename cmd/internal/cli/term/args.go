package term

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/api/text/spelling"
)

// Arguments checks positional arguments by name. A name in brackets is optional. An empty
// argument is an error, even if it is optional: it comes from a script's unset variable,
// and ignoring it could fail over more than the caller meant.
func Arguments(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		expected := names
		if omitsFirst(names, args) {
			expected = names[1:]
		}
		for i, name := range expected {
			bare := strings.Trim(name, "[]")
			switch {
			case i < len(args) && args[i] == "": //mutant:empty-argument-left-out
				return fmt.Errorf("%s \"\": must not be empty", bare)
			case i >= len(args) && bare == name:
				return fmt.Errorf("%s is missing: %s", name, cmd.UseLine())
			}
		}
		if len(args) > len(names) {
			return fmt.Errorf("unexpected argument %q: %s", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

// omitsFirst reports whether the user has omitted an optional first argument that precedes a required one.
func omitsFirst(names, args []string) bool {
	isOptional := func(name string) bool { return strings.HasPrefix(name, "[") }
	return len(names) > 1 && len(args) < len(names) && isOptional(names[0]) && !isOptional(names[1])
}

// IsDestructive reports whether a command with this name can destroy data, or give up work in progress.
func IsDestructive(name string) bool {
	return slices.Contains([]string{
		"abandon", "abort", "adopt", "cancel", "clear", "delete", "discard", "failover", "finalize", "forget", "override",
		"purge", "recover", "remove", "reprotect", "reset", "restore", "revoke", "skip",
	}, name)
}

// subcommand rejects the name of a subcommand that does not exist, and suggests those with a similar spelling. A
// destructive command may be the opposite of what was meant, so only its help is suggested.
func subcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2 // letters that differ
	alike := ""
	names := cmd.SuggestionsFor(args[0])
	if harmless := slices.DeleteFunc(slices.Clone(names), IsDestructive); len(harmless) > 0 {
		alike = ": did you mean " + strings.Join(harmless, " or ") + "?"
	} else if len(names) > 0 {
		alike = ": see '" + strings.Replace(cmd.CommandPath(), "lockstep", "lockstep help", 1) + " " + names[0] + "'"
	}
	return fmt.Errorf("unknown command %q for %q%s", args[0], cmd.CommandPath(), alike)
}

// checkFlags rejects a flag with an empty value, for the same reason as arguments.
func checkFlags(cmd *cobra.Command) (err error) {
	texts := map[string]bool{"name": true, "reason": true} // free text, which may be empty
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if value := f.Value.String(); (value == "" || value == "[]") && !texts[f.Name] && err == nil { //mutant:empty-flag-left-out
			err = fmt.Errorf("--%s \"\": must not be empty; leave it out for the default", f.Name)
		}
	})
	return err
}

// refuseRepeats makes the commands below parent refuse two values for a flag that takes one. pflag would silently
// drop the first.
func refuseRepeats(parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		// Flags has no global flag yet. LocalNonPersistentFlags would add them to every command, which is slow.
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if slices.Contains([]string{"string", "int", "int64", "duration"}, f.Value.Type()) {
				f.Value = &single{Value: f.Value, flag: f}
			}
		})
		refuseRepeats(cmd)
	}
}

var errRepeated = errors.New("the flag takes one value")

// single is the value of a flag that takes one.
type single struct {
	pflag.Value

	flag  *pflag.Flag
	given string // completion parses the same line twice
}

// Set implements [pflag.Value].
func (s *single) Set(text string) error {
	if s.flag.Changed && text != s.given { //mutant:first-of-two-flags-dropped
		return fmt.Errorf("%w, and has %q already", errRepeated, s.given)
	}
	s.given = text
	return s.Value.Set(text)
}

// flagError rewrites pflag's error for an invalid value to name the flag, the value and
// what is allowed. For a mistyped flag, it suggests the right one.
func flagError(cmd *cobra.Command, err error) error {
	// After an unknown subcommand, all its flags are unknown too. Report the subcommand.
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		if err := cmd.ValidateArgs(cmd.Flags().Args()); err != nil {
			return err
		}
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if meant := flagLike(cmd, unknown.GetSpecifiedName()); meant != "" {
			return fmt.Errorf("%w: did you mean --%s?", err, meant)
		}
	}

	wrong, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}

	flag := wrong.GetFlag()
	allowed, known := map[string]string{
		"int": "a whole number", "int64": "a whole number", "duration": "a duration such as 10s", "bool": "true or false", "stringToString": "key=value",
	}[flag.Value.Type()]
	if !known || errors.Is(err, errRepeated) {
		return fmt.Errorf("--%s %q: %w", flag.Name, wrong.GetValue(), wrong.Unwrap())
	}

	number, inDays := strings.CutSuffix(wrong.GetValue(), "d")
	if days, err := strconv.ParseUint(number, 10, 16); err == nil && inDays && flag.Value.Type() == "duration" {
		allowed = fmt.Sprintf("in hours: type %dh", days*24)
	}
	return fmt.Errorf("--%s %q: must be %s", flag.Name, wrong.GetValue(), allowed)
}

// flagLike returns the flag of cmd that is spelled like typed, or else begins with it, or "".
func flagLike(cmd *cobra.Command, typed string) string {
	const shortest = 3 // fewer letters are like too many flags
	if len(typed) < shortest {
		return ""
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if near := spelling.Nearest(typed, names); near != "" {
		return near
	}
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, typed) }); i >= 0 {
		return names[i]
	}
	return ""
}

// MustHave makes flags required. It sets cobra's annotation itself, because
// MarkFlagRequired returns an error that cannot occur here.
func MustHave(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		cmd.Flag(name).Annotations = map[string][]string{cobra.BashCompOneRequiredFlag: {"true"}}
	}
}
