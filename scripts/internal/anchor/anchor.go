// Package anchor finds the places in a Markdown page that a link can name.
package anchor

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	fence       = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor = regexp.MustCompile(`\]\([^)]*\)|[^\p{L}\p{N} _-]`)
	explicit    = regexp.MustCompile(`<a id="([^"]+)">`)
)

// Headings returns the anchors that GitHub gives to the headings of a page.
func Headings(page string) (all []string) {
	seen := map[string]int{}
	for _, h := range heading.FindAllStringSubmatch(fence.ReplaceAllString(page, ""), -1) {
		name := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")
		if seen[name]++; seen[name] > 1 {
			name = fmt.Sprintf("%s-%d", name, seen[name]-1)
		}
		all = append(all, name)
	}
	return all
}

// All returns the anchors of the headings, and those that the page sets in HTML.
func All(page string) []string {
	all := Headings(page)
	for _, a := range explicit.FindAllStringSubmatch(page, -1) {
		all = append(all, a[1])
	}
	return all
}
