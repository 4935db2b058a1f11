package connlimit

import "syscall"

// Descriptors returns how many file descriptors the process may have open. Go raises the
// soft limit to the hard one at the start, and restores the original soft limit for child
// processes.
func Descriptors() (uint64, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, err
	}
	return limit.Cur, nil
}

// Enough is the recommended limit of file descriptors for a node.
const Enough = 4096

// maxUnproven limits the unproven connections to the API. Each of them can make the node
// hold request headers, which take about 300 KiB of memory.
const maxUnproven = 256

// Share divides the descriptors between the ports of a node. The API gets most and Raft
// some. Of a low limit, more than a third remains for the log, the drivers and requests
// to other nodes.
func Share(descriptors uint64) (api, raft Limits) {
	rest := int(min(descriptors, 1<<20)) //nolint:gosec // bounded
	rest = max(rest-rest/8-192, 64)
	r := min(rest/4, 256)
	a := min(rest-r, 8192)
	api = Limits{Total: a - a/8, Reserve: a / 8, PerAddress: max(a/4, 16), Unproven: min(a-a/8, maxUnproven)} //mutant:api-unproven-without-bound
	raft = Limits{Total: r - r/8, Reserve: r / 8, PerAddress: max(r/8, 4), Unproven: max(r/4, 8)}
	api.PerNode = 96  // a node opens up to 80
	raft.PerNode = 12 // a node opens up to 6
	return api, raft
}
