//go:build earlierformat

package build

// FormatsBehind makes this program stop at everything that the newest format has added.
const FormatsBehind = 1
