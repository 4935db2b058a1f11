// Package evidence stores what a run recorded about a deployment under faults, and checks
// whether every guarantee held. It needs only the stored files, so a later version can
// check a run again on another machine.
package evidence
