// Package version names the release that this source is, or leads to.
package version

import (
	"regexp"
	"runtime/debug"
)

// Source is the semantic version of this source. It ends in -dev between releases.
// scripts/packages/version reads this line.
const Source = "0.8.0-dev"

// Of returns the version of a build: Source, and the commit if Go has recorded one. info may
// be nil.
func Of(info *debug.BuildInfo) string {
	if info == nil {
		return Source
	}

	var commit, dirty string
	// go install MODULE@COMMIT has no repository, and names the commit in a pseudo-version.
	if pseudo := regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`).FindStringSubmatch(info.Main.Version); pseudo != nil {
		commit = pseudo[1]
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}

	const digits = 8
	if len(commit) < digits {
		return Source
	}
	return Source + "+" + commit[:digits] + dirty
}
