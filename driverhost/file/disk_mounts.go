package file

import (
	"fmt"
	"strings"
)

// checkMounts rejects sites on NFS mounts that hide locks, or changes to files, from
// other nodes. It reads only the kernel's list of mounts, so a server that hangs does not
// block it.
func checkMounts(cfg Config, mounts string) error {
	for _, id := range cfg.siteIDs() {
		if option := unsafeOption(mounts, cfg.Sites[id]); option != "" {
			return fmt.Errorf("site %s: the NFS mount of %s has the option %s, which hides locks or changes from other nodes: "+
				"mount it without nolock and nocto, and with local_lock=none or local_lock=posix", id, cfg.Sites[id], option)
		}
	}
	return nil
}

// unsafeOption returns the option that makes the mount of a path unsafe for a site. It
// returns an empty string if the path is not on NFS, or is on a safe mount. See
// proc_pid_mountinfo(5) for the format of mounts.
func unsafeOption(mounts, path string) string {
	var kind, options, longest string
	for line := range strings.Lines(mounts) {
		mount, super, _ := strings.Cut(line, " - ")
		fields, after := strings.Fields(mount), strings.Fields(super)
		if len(fields) < 5 || len(after) < 3 {
			continue
		}
		point := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(fields[4])
		if within(point, path) && len(point) >= len(longest) { // a later mount covers an earlier one
			kind, options, longest = after[0], after[len(after)-1], point
		}
	}

	if kind != "nfs" && kind != "nfs4" {
		return ""
	}
	for option := range strings.SplitSeq(options, ",") {
		switch option {
		case "nolock", "nocto", "local_lock=all", "local_lock=flock": //mutant:locks-of-one-node-only
			return option
		}
	}
	return ""
}
