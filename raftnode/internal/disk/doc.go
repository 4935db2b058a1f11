// Package disk keeps what a node must not lose: its claim to the data directory, the log,
// the term and vote, and the snapshots. It refuses a directory that is damaged, older
// than it was, or of another node. It holds disk space for the log in advance, and
// notices a disk that hangs or fails.
//
// It does not decide what follows from that. [Watch] reports that the disk is unusable, and the
// node then acknowledges nothing.
package disk
