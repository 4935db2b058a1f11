package term

import "github.com/spf13/pflag"

// plainSwitch is a boolean flag's value without the method by which pflag's help recognizes one.
type plainSwitch struct{ pflag.Value }

// ShortenSwitches makes the help show each boolean flag as --wait, and not as --wait[=true|false].
// The flags parse as before.
func ShortenSwitches(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	})
}
