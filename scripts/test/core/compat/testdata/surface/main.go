// Command surface prints the commands, flags and configuration keys of the version that it is
// compiled into. With -hidden, it includes those that the help leaves out.
package main

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// secondNames has the keys that every version since 0.6.0 reads under two names. They are listed under one.
var secondNames = map[string]string{"configuration key steps": "hooks", "configuration key snapshots": "state_backups"}

func main() {
	root := cli.Commands()
	root.Version = "any"
	root.InitDefaultVersionFlag()
	command(root.Name(), root, slices.Contains(os.Args, "-hidden"))
	keys("configuration key ", reflect.TypeFor[config.Config]())
	keys("option of the file driver ", reflect.TypeFor[file.Config]())
}

func command(path string, cmd *cobra.Command, withHidden bool) {
	if cmd.Hidden && !withHidden {
		return
	}
	fmt.Println("command", path)
	flag := func(f *pflag.Flag) {
		if f.Hidden && !withHidden {
			return
		}
		fmt.Printf("%s: flag --%s, %s\n", path, f.Name, f.Value.Type())
		if f.Shorthand != "" {
			fmt.Printf("%s: flag -%s for --%s\n", path, f.Shorthand, f.Name)
		}
		if f.Annotations[cobra.BashCompOneRequiredFlag] == nil {
			fmt.Printf("%s: flag --%s is optional\n", path, f.Name)
		}
	}
	cmd.LocalFlags().VisitAll(flag)
	cmd.InheritedFlags().VisitAll(flag)
	for _, child := range cmd.Commands() {
		for _, name := range append([]string{child.Name()}, child.Aliases...) {
			command(path+" "+name, child, withHidden)
		}
	}
}

func keys(prefix string, t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		keys(prefix, t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			name, option, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			if option == "inline" {
				keys(prefix, field.Type)
			} else if name != "" && name != "-" {
				if renamed, ok := secondNames[prefix+name]; ok {
					name = renamed
				}
				fmt.Println(prefix + name)
				keys(prefix+name+".", field.Type)
			}
		}
	}
}
