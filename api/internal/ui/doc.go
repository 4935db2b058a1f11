// Package ui serves the web pages of a node, under /ui. The pages have no rights of their
// own: they read and change everything through /v1, as the user who looks at them. Package
// advice judges the answers, as it does for the terminal, and the pages lay its results out.
//
// The attribute data-fact marks the texts that tests compare with those of other screens.
package ui
