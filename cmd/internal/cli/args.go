package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// arguments checks positional arguments by name. A name in brackets is optional. An empty
// argument is an error, even if it is optional: it comes from a script's unset variable,
// and ignoring it could fail over more than the caller meant.
func arguments(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		for i, name := range names {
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

// subcommand rejects the name of a subcommand that does not exist, and names those that are
// spelled like it.
func subcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2 // letters that differ
	alike := ""
	if names := cmd.SuggestionsFor(args[0]); len(names) > 0 {
		alike = ": did you mean " + strings.Join(names, " or ") + "?"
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

// flagError rewrites pflag's error for an invalid value to name the flag, the value and
// what is allowed.
func flagError(_ *cobra.Command, err error) error {
	wrong, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	flag := wrong.GetFlag()
	allowed, known := map[string]string{
		"int": "a whole number", "int64": "a whole number", "duration": "a duration such as 10s", "bool": "true or false", "stringToString": "key=value",
	}[flag.Value.Type()]
	if !known {
		return err
	}
	return fmt.Errorf("--%s %q: must be %s", flag.Name, wrong.GetValue(), allowed)
}
