// Command manual writes the manual pages of lockstep into a directory, for the packages. It
// is given the version and the date that the pages show:
//
//	go run ./cmd/internal/cli/manual DIR VERSION DATE
//
// Each command that 'lockstep --help' lists has a page, with its subcommands.
//
// With the single argument -references, at the root of the repository, manual updates the generated
// pages of docs/reference instead: see references.go.
package main
