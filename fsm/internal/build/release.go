//go:build !earlierformat

// Package build tells a release from the program that stands for the previous one in tests
// of upgrades. The build tag earlierformat makes that program.
package build

// FormatsBehind is how many of the newest log formats this program does not read.
const FormatsBehind = 0
