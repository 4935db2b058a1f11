package ui

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// rounded formats a duration for people: the longer it is, the coarser.
func rounded(d time.Duration) string {
	switch {
	case d < 10*time.Second && d%time.Second != 0:
		return fmt.Sprintf("%.1f\u00a0s", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0f\u00a0s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f\u00a0min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f\u00a0h", d.Hours())
	}
	return fmt.Sprintf("%.0f\u00a0days", d.Hours()/24)
}

// unbroken keeps each name with hyphens on one line.
func unbroken(text string) string { return strings.ReplaceAll(text, "-", "-\u2060") }

// ago formats the age of a measurement, as the API gives it.
func ago(age string) string {
	switch since, err := time.ParseDuration(age); {
	case err != nil:
		return "at an unknown time"
	case since < time.Second:
		return "just now"
	default:
		return rounded(since.Round(time.Second)) + " ago"
	}
}

// heard formats when a node was last heard.
func heard(contact string) string {
	since, err := time.ParseDuration(contact)
	if err != nil {
		return "not heard yet"
	}
	return rounded(since) + " ago"
}

// exact formats a time that was measured, to a hundredth of a second.
func exact(d time.Duration) string { return fmt.Sprintf("%.2f\u00a0s", max(d, 0).Seconds()) }

func verb(n int, one, more string) string {
	if n == 1 {
		return one
	}
	return more
}

// capital begins a clause with a capital letter. The clause must not begin with a name.
func capital(clause string) string {
	_, size := utf8.DecodeRuneInString(clause)
	return strings.ToUpper(clause[:size]) + clause[size:]
}

// hasArticle reports whether a clause begins with an English word, and not with a name that must keep its spelling.
func hasArticle(clause string) bool {
	return slices.ContainsFunc([]string{"the ", "a ", "no "}, func(word string) bool { return strings.HasPrefix(clause, word) })
}
